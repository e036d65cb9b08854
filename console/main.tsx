/** The entry of the web console. `src/launcher/console.ts` builds it, and `workers/console/serve.ts` serves it. */
import { options, render } from "preact";
import { visibleLines } from "../src/support/text/visible.ts";
import { App } from "./app.tsx";
import { followAccess } from "./state/access.ts";
import { followActivity } from "./state/activity.ts";
import { followClicks } from "./state/double-click.ts";
import { followFocus } from "./state/focus.ts";
import { followSignIn } from "./state/sign-in.ts";

// Every text of the page is a node whose `props` is a string. Escaping it here means that no view can forget to.
options.vnode = (node: { props: unknown }): void => {
  if (typeof node.props === "string") node.props = visibleLines(node.props);
};

followSignIn();
followClicks();
followFocus();
followActivity();
followAccess();
render(<App />, document.body);
