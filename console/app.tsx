/** The frame of the page: the navigation, and the view that the address names. */
import type { VNode } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { NamespaceDialog, SecretDialog, SettingsDialog, SignIn } from "./dialogs.tsx";
import { ActionDialog } from "./parts/action.tsx";
import { Announcer } from "./parts/announcer.tsx";
import { Icon } from "./parts/icon.tsx";
import { Boundary, Empty } from "./parts/panel.tsx";
import { View } from "./parts/view.tsx";
import { groups, sections } from "./sections.ts";
import { followShortcuts } from "./shortcuts.ts";
import { useTokenName } from "./state/access.ts";
import { address, linkTo, viewIdOf } from "./state/address.ts";
import { focusTitle } from "./state/focus.ts";
import { nameOf } from "./state/names.ts";
import { session, settings } from "./state/settings.ts";
import { useShared } from "./state/shared.ts";
import { signOut } from "./state/sign-in.ts";

const Missing = (): VNode => (
  <View title="No such page" source={null}>
    <Empty>The console has no page at this address.</Empty>
  </View>
);

const Brand = (): VNode => (
  <span class="brand">
    <img src={document.querySelector<HTMLLinkElement>("link[rel=icon]")?.href} alt="" width="26" height="26" />
    Synod
  </span>
);

export function App(): VNode {
  const { view, name, namespace } = useShared(address);
  const [{ theme }, { token, refusal }] = [useShared(settings), useShared(session)];
  const [dialog, setDialog] = useState<"namespace" | "settings" | null>(null);
  const [hasMenu, setMenu] = useState(false);
  const tokenName = useTokenName();
  const viewId = viewIdOf(address.value);
  const isSignedIn = refusal === null;
  const first = useRef<string | null>(viewId);
  useLayoutEffect(() => void (document.documentElement.dataset["theme"] = theme), [theme]);
  useEffect(() => followShortcuts(() => setDialog("settings")), []);
  useEffect(() => {
    if (first.current === viewId) return;
    first.current = null;
    setMenu(false);
    scrollTo(0, 0);
    focusTitle();
  }, [viewId]);
  // A sign-in removes the form that had the focus, so the cleanup moves the focus to the title.
  useEffect(() => (isSignedIn ? undefined : focusTitle), [isSignedIn]);

  const current = sections.find((one) => one.view === view || Object.hasOwn(one.details, view));
  const Detail = name === null && current?.view === view ? undefined : current?.details[view];
  const List = current?.List ?? Missing;
  const close = (): void => setDialog(null);
  return (
    <>
      {refusal !== null && <SignIn brand={<Brand />} refusal={refusal} />}
      <div class="app" hidden={refusal !== null}>
        <header class={hasMenu ? "side open" : "side"}>
          <button class="skip" onClick={focusTitle}>
            Skip to the content
          </button>
          <div class="side-head">
            <Brand />
            <button class="menu" aria-expanded={hasMenu} onClick={() => setMenu(!hasMenu)}>
              <Icon name="menu" />
              Menu
            </button>
          </div>
          <button class="namespace" onClick={() => setDialog("namespace")}>
            <small>Namespace</small> <span>{namespace}</span>
          </button>
          <nav aria-label="Sections" onClick={() => setMenu(false)}>
            {Object.entries(groups).map(([group, members]) => (
              <div>
                {group !== "" && <p>{group}</p>}
                {members.map((one) => (
                  <a href={linkTo(one.view)} aria-current={one === current ? "page" : undefined}>
                    <Icon name={one.icon} />
                    {one.title}
                  </a>
                ))}
              </div>
            ))}
          </nav>
          <div class="side-foot">
            {tokenName !== null && (
              <a href={linkTo("tokens", "self")} onClick={() => setMenu(false)}>
                Signed in as <bdi>{tokenName}</bdi>
              </a>
            )}
            <button class="plain" onClick={() => setDialog("settings")}>
              <Icon name="settings" />
              Settings
            </button>
            {token !== null && (
              <button class="plain" onClick={signOut}>
                Sign out
              </button>
            )}
          </div>
        </header>
        {/* Another token must not see what this one has read. */}
        <main key={`${viewId} ${token}`}>
          <Boundary>{Detail === undefined ? <List /> : <Detail name={name ?? nameOf("")} />}</Boundary>
        </main>
      </div>
      {refusal === null && dialog === "namespace" && <NamespaceDialog view={current?.view ?? ""} close={close} />}
      {refusal === null && dialog === "settings" && <SettingsDialog close={close} />}
      <ActionDialog />
      <SecretDialog />
      <Announcer />
    </>
  );
}
