// @ts-check
// Runs while the browser still downloads the rest of the page, which saves the lobby a round trip.
import { invited, loadInfo } from "./invitation.js";

window.onhashchange = () => location.reload();

export const firstInfo = invited ? loadInfo() : undefined;
firstInfo?.catch(() => {}); // app.js shows the error
