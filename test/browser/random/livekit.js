// The meeting application of apps.js for livekit-client. The SDK refuses calls while it reconnects or lacks a permission,
// so the application repeats them until the room is as the user wants it.
import * as sdk from "sdk";

const SOURCES = { camera: "camera", microphone: "microphone", screen: "screen_share" };
const pause = () => new Promise((done) => setTimeout(done, 200));
const report = (error) => console.info(`rejected: ${error}`);

export function livekitApp(options) {
  const [tracks, muted, unwanted] = [{}, {}, {}]; // by source, and by identity
  let room;

  async function publish({ localParticipant: self }, name) {
    const [track, source] = [tracks[name], SOURCES[name]];
    const publication = self.getTrackPublication(source);
    const { canPublish, canPublishSources } = self.permissions;
    if (!publication) {
      const allowed = canPublish && (canPublishSources.length === 0 || canPublishSources.includes(sdk.Track.sourceToProto(source)));
      if (!track || !allowed) return;
      track.enabled = true;
      await self.publishTrack(track, { source });
    } else if (!track) await self.unpublishTrack(publication.track);
    else if (publication.track.mediaStreamTrack !== track) await publication.track.replaceTrack(track);
    else if (publication.isMuted !== Boolean(muted[name])) await publication[muted[name] ? "mute" : "unmute"]();
  }

  async function subscribe({ remoteParticipants }) {
    for (const { identity, trackPublications } of remoteParticipants.values()) {
      for (const publication of trackPublications.values()) {
        if (unwanted[identity] ? publication.track : !publication.isDesired) publication.setSubscribed(!unwanted[identity]);
      }
    }
  }

  async function repeat(current, update, name) {
    for (; room === current; await pause()) if (current.state === "connected") await update(current, name).catch(report);
  }

  function use(source, stream) {
    tracks[source]?.stop();
    tracks[source] = stream?.getTracks()[0];
  }

  // If an offer is unanswered when the SDK resumes, it applies the previous answer again. The browser
  // refuses that if the offer has changed the tracks, and the SDK joins again, with any server.
  let offerLost = false;
  const { setRemoteDescription } = RTCPeerConnection.prototype;
  RTCPeerConnection.prototype.setRemoteDescription = function (description) {
    const repeated = description.sdp === this.remoteDescription?.sdp;
    return setRemoteDescription.call(this, description).catch((error) => {
      offerLost = repeated;
      throw error;
    });
  };

  function reportRejoin() {
    console.warn(`SDK: joining again (${offerLost ? "offer-lost" : "unreported"})`);
    offerLost = false;
  }

  const others = () => [...(room?.remoteParticipants.values() ?? [])];
  const client = {
    getRemotePeers: () => Object.fromEntries(others().filter(({ kind }) => kind === sdk.ParticipantKind.STANDARD).map(({ identity }) => [identity])),
    async getStatistics() {
      const publications = [room.localParticipant, ...others()].flatMap((participant) => participant.getTrackPublications());
      return (await Promise.all(publications.map(({ track }) => track?.getRTCStatsReport()))).flatMap((reports) => [...(reports?.values() ?? [])]);
    },
  };

  return {
    async join(host, token) {
      // A node may be lost during the first connection, which the SDK does not repeat.
      for (let attempt = 1; room?.state !== "connected"; attempt++) {
        document.body.replaceChildren();
        room = new sdk.Room({ adaptiveStream: true, dynacast: true, stopLocalTrackOnUnpublish: false, ...options });
        room.on("reconnecting", reportRejoin);
        room.on("trackSubscribed", (track, publication, { identity }) => {
          // While it resumes, the SDK delays this event but not trackUnsubscribed, so the track may have ended.
          if (publication.track !== track) return;
          document.body.appendChild(track.attach(document.createElement(track.kind))).dataset.peer = identity;
        });
        room.on("trackUnsubscribed", (track) => track.detach().forEach((element) => element.remove()));
        await room.connect(`ws://${host}`, token).catch((error) => {
          if (attempt === 50) throw error;
          console.warn(`SDK: joining again (unreported): ${error}`);
          return pause();
        });
      }
      repeat(room, subscribe);
      for (const name of Object.keys(SOURCES)) repeat(room, publish, name);
    },
    async leave() {
      const current = room;
      room = undefined;
      await current.disconnect();
      for (const name of Object.keys(SOURCES)) use(name);
    },
    async start(source) {
      const { mediaDevices } = navigator;
      use(source, await (source === "screen" ? mediaDevices.getDisplayMedia() : mediaDevices.getUserMedia({ video: source === "camera" })));
    },
    stop: (source) => use(source),
    mute(source, value) {
      muted[source] = value;
    },
    subscribe(id, wanted) {
      unwanted[id] = !wanted;
    },
    elements: () => [...document.querySelectorAll("[data-peer]")],
    client: () => room && client,
    connected: () => room?.state === "connected",
  };
}
