/**
 * Plays silence until the returned function is called. On iOS, a page that captures nothing may
 * start an element without a tap only while another element plays.
 */
export function playSilence(): () => void {
  const context = new AudioContext();
  const { stream } = context.createMediaStreamDestination();
  const element = new Audio();
  const follow = () => {
    // A hidden page that plays gets media controls on the lock screen.
    element.srcObject = document.hidden ? null : stream;
    if (!document.hidden) Promise.all([context.resume(), element.play()]).catch(() => {}); // soundBlocked reports the effect
  };
  document.addEventListener("visibilitychange", follow);
  follow();
  return () => {
    document.removeEventListener("visibilitychange", follow);
    element.srcObject = null;
    void context.close();
  };
}
