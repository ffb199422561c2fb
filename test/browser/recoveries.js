// Fjord's client writes each rejoin and each failed negotiation to the console, where the tests
// check them (recoveries_test.go). This writes the same lines for SDKs that report neither.

let watchesNegotiations = false;

function watchNegotiations() {
  watchesNegotiations = true;
  for (const [method, cause] of [["createOffer", "offer"], ["setLocalDescription", "offer"], ["setRemoteDescription", "answer"]]) {
    const original = RTCPeerConnection.prototype[method];
    RTCPeerConnection.prototype[method] = function (...args) {
      return original.apply(this, args).catch((error) => {
        if (this.signalingState !== "closed") console.warn(`SDK: negotiation failed (${cause}): ${error}`);
        throw error;
      });
    };
  }
}

// reportRecoveries returns a function to call before the application itself connects the client again.
export function reportRecoveries(client) {
  if (!client.endpoint?.sendConnect && !watchesNegotiations) watchNegotiations();
  let announced = true;
  const announce = () => {
    announced = true;
  };
  client.on("rejoining", announce);
  client.on("joined", () => {
    if (!announced) console.warn("SDK: joining again (unreported)");
    announced = false;
  });
  return announce;
}
