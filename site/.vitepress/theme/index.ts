/** The default theme, and a component that draws Mermaid diagrams. */
import { useData, type Theme } from "vitepress";
import DefaultTheme from "vitepress/theme";
import { defineComponent, h, ref, watchEffect } from "vue";
import "./style.css";

let drawn = 0;

const Diagram = defineComponent(
  (props: { source: string }) => {
    const { isDark } = useData();
    const svg = ref("");
    const draw = async (): Promise<void> => {
      const theme = isDark.value ? "dark" : "neutral";
      const { default: mermaid } = await import("mermaid/dist/mermaid.esm.min.mjs");
      mermaid.initialize({ startOnLoad: false, theme, themeCSS: "p { line-height: inherit }" });
      svg.value = (await mermaid.render(`diagram-${drawn++}`, decodeURIComponent(props.source))).svg;
    };
    watchEffect(() => void draw());
    return () => h("div", { class: "diagram", innerHTML: svg.value });
  },
  { props: ["source"] },
);

export default {
  extends: DefaultTheme,
  enhanceApp: ({ app }) => void app.component("Diagram", Diagram),
} satisfies Theme;
