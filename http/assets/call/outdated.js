// @ts-check
// Explains a page that cannot start: a script has not loaded, or the browser is older than the manual requires.
// Such a browser may be unable to parse the page's modules, so this is a classic script without newer syntax.
(() => {
  const [warning, notLoaded, loading, closed, reason, retry] = ["outdated", "not-loaded", "loading", "closed", "closed-reason", "retry"].map((id) => document.getElementById(id));
  if (!warning || !notLoaded || !loading || !closed || !reason || !retry) return;

  const styles = ["container-type: size", "height: 1dvh", "selector(:has(a))"];
  const isCurrent = "AbortSignal" in window && "timeout" in AbortSignal && "HTMLDialogElement" in window && styles.every((style) => CSS.supports(style));
  warning.hidden = isCurrent;

  const refuse = () => {
    if (loading.hidden) return;
    reason.textContent = (isCurrent ? notLoaded : warning).textContent;
    loading.hidden = true;
    closed.hidden = false;
  };
  retry.onclick = () => location.reload();
  addEventListener("error", refuse);
  addEventListener("load", () => "fjordPage" in window || refuse()); // the page was cut short, or the browser runs no modules
})();
