// @ts-check
// Warns of a browser that is older than the manual requires. Such a browser may be unable to parse
// the page's modules, so this is a classic script without newer syntax.
(() => {
  const [warning, closed, reason] = ["outdated", "closed", "closed-reason"].map((id) => document.getElementById(id));
  if (!warning || !closed || !reason) return;
  const styles = ["container-type: size", "height: 1dvh", "selector(:has(a))"];
  if ("AbortSignal" in window && "timeout" in AbortSignal && "HTMLDialogElement" in window && styles.every((style) => CSS.supports(style))) return;
  warning.hidden = false;
  const refuse = () => {
    if (document.querySelector("main:not([hidden])")) return;
    reason.textContent = warning.textContent;
    closed.hidden = false;
  };
  addEventListener("error", refuse);
  if (!("noModule" in HTMLScriptElement.prototype)) refuse();
})();
