// The page's entry.
import { render } from "preact";
import { App } from "./app.tsx";
import "./playground.css";
import "./lessons/lessons.css";

render(<App />, document.body);
