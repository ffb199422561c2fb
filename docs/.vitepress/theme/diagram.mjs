import library from "@mermaid-js/tiny/dist/mermaid.tiny.js?url";
import { useData } from "vitepress";
import { h, onMounted, ref, watch } from "vue";

let loading;
let drawn = 0;

// Mermaid is larger than the rest of the site's code, so only a page with a diagram loads it.
function loadMermaid() {
  loading ??= new Promise((resolve, reject) => {
    const onerror = () => {
      loading = undefined;
      reject(new Error(`could not load ${library}`));
    };
    document.head.append(Object.assign(document.createElement("script"), { src: library, onload: () => resolve(globalThis.mermaid), onerror }));
  });
  return loading;
}

// MermaidDiagram shows its URI-encoded source as text until it has been drawn.
export const MermaidDiagram = {
  props: ["source"],
  setup(props) {
    const { isDark } = useData();
    const source = decodeURIComponent(props.source);
    const svg = ref("");
    async function draw() {
      const mermaid = await loadMermaid();
      mermaid.initialize({ startOnLoad: false, theme: isDark.value ? "dark" : "neutral" });
      svg.value = (await mermaid.render(`diagram-${++drawn}`, source)).svg;
    }
    onMounted(draw);
    watch(isDark, draw);
    return () => (svg.value ? h("div", { class: "diagram", innerHTML: svg.value }) : h("pre", { class: "diagram" }, source));
  },
};
