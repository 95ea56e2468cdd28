// The entry point of the playground.
import { render } from "preact";
import { App } from "./app.tsx";
import "./playground.css";
import "./stage/stage.css";
import "./stage/network.css";
import "./panels/action-bar.css";
import "./bugs/break-panel.css";
import "./panels/side-panel.css";
import "./panels/time-axis.css";
import "./narrow.css";
import "./lessons/lessons.css";

render(<App />, document.body);
