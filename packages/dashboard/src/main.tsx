import { render } from "preact";
import { App } from "./shell/app.tsx";

const needsToken = document.querySelector('meta[name="caucus-token"][content="required"]') !== null;

render(<App needsToken={needsToken} />, document.getElementById("app") as HTMLElement);
