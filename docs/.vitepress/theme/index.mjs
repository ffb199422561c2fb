import Theme from "vitepress/theme-without-fonts";
import { MermaidDiagram } from "./diagram.mjs";
import "./style.css";

export default {
  extends: Theme,
  enhanceApp({ app }) {
    app.component("MermaidDiagram", MermaidDiagram);
    // Without this, the build succeeds although a page could not be rendered.
    app.config.throwUnhandledErrorInProduction = import.meta.env.SSR;
  },
};
