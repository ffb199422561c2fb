const pause = 1000; // ms between turns that events ask for

// poll does something again and again while the page is seen, and now and then while it is
// not. It returns functions: run does it as soon as a turn that goes on has ended, soon
// within a second however often that is asked for, and stop ends it all.
// After a costly response, what resolves to the least ms until the next turn, which only run skips.
export function poll(what, period) {
  let timer, queued, hurried, stopped;
  let turn = Promise.resolve();
  let last = 0;
  let least = 0;
  const plan = (ms) => {
    clearTimeout(timer);
    if (!stopped) timer = setTimeout(run, ms);
  };
  const once = async () => {
    queued = undefined;
    hurried = false;
    if (stopped) return;
    last = Date.now();
    try {
      least = (await what()) ?? 0;
    } finally {
      const usual = Math.max(least, period);
      plan(hurried ? Math.max(least, pause) : document.hidden ? 6 * usual : usual);
    }
  };
  const run = () => (queued ??= turn = turn.then(once, once));
  const seen = () => document.hidden || run();
  document.addEventListener("visibilitychange", seen);
  run();
  return {
    run,
    soon() {
      hurried = true;
      plan(Math.max(0, last + Math.max(least, pause) - Date.now()));
    },
    stop() {
      stopped = true;
      clearTimeout(timer);
      document.removeEventListener("visibilitychange", seen);
    },
  };
}
