// The entry point of the trace viewer.
import { render } from "preact";
import { Page } from "./page.tsx";
import { embeddedSource } from "./read/source.ts";
import { style } from "./style.css?style";
import { ViolationPage } from "./violation/page.tsx";

// The style is inside the script, so that a saved page needs nothing else.
const sheet = new CSSStyleSheet();
sheet.replaceSync(style);
document.adoptedStyleSheets = [sheet];
const violation = embeddedSource("violation");
render(violation === undefined ? <Page /> : <ViolationPage source={violation} />, document.body);
