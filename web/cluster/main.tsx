// The entry point of the web UI.
import { render } from "preact";
import { App } from "./app.tsx";
import "./cluster.css";

render(<App />, document.body);
