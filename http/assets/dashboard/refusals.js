// The node's refusals and warnings are written for a backend's developer. These are the dashboard's words for them.

// A known refusal is replaced together with its warnings.
const known = [
  [/^Cannot add room with id "(.*)" - room already exists$/, "A room named $1 exists already. Search for it, or choose another name."],
  [/^Cannot add room .* takes no new rooms$/, "No node takes new rooms: each is draining, cordoned or full. The server's operator can see why under “Cluster”."],
  [/^Room (\S+) does not exist$/, "The room $1 has ended, or has moved to another node. Reload the page to see what is there."],
  [/^Peer \S+ does not exist$/, "That peer is no longer in the room."],
  [/^Peer \S+ has no track .*/, "That peer no longer sends the track."],
  [/^Peer \S+ is not connected$/, "That peer is not connected. Try again when it is."],
  [/^Component \S+ does not exist$/, "That is no longer in the room."],
  [/^Reached .*peers limit in room .*/, "The room is full. Disconnected peers count too, so remove one."],
  [/^Reached hls components limit .*/, "The room has a stream already. Remove that one first."],
  [/^Incompatible video codec .*/, "The room's video codec does not allow this. Create another room, with the codec h264 or any."],
  [/^The options 'transcode'.*/, "This needs ffmpeg on the room's node. Install it or set FJ_FFMPEG to its path, and restart the node."],
  [/^Recording not found$/, "The recording has been deleted or uploaded. Reload the page to see what is there."],
  [/^Not deleted: .* Delete its component first$/, "It is still being recorded. Stop the recording first."],
  [/^the usage may be too low: (.*?) does not respond.*(fjord forget \S+)$/, "The usage may be too low: $1 does not respond, and may have counted minutes that no other node has. Start it, or save without the missing minutes. If it will not return, the operator runs: $2"],
  [/^Try again: not all nodes answered \((.*)\)$/, "A node that may have it does not respond ($1). Try again when it is back."],
];

// The fields of the dashboard's forms, and other words of the API.
const words = [
  [/'options\.filePath'|(options\.)?filePath/g, "the file's name"], [/(options\.)?sourceUri|source URI/g, "camera address"],
  [/\blivekitWebhookUrl\b/g, "the LiveKit webhook URL"], [/\bwebhookUrl\b/g, "the webhook URL"], [/\broomId\b/g, "the name"],
  [/\bmaxRooms\b/g, "the limit of rooms"], [/\bmaxPeers\b/g, "the limit of peers"], [/\bmaxRequestsPerSecond\b/g, "the limit of requests"],
  [/, or null\b/, ", or empty"], [/, got: another value$/, ""], [/^Invalid request body structure/, "The node does not take this"],
  [/; (retry|repeat) the request/, "; try again"], [/(this|designated) Fishjam( instance)?/, "the node"], [/Fishjam instance holding/, "the node with the"],
];

const inWords = (text) => words.reduce((said, [pattern, word]) => said.replace(pattern, word), text);

// Advice that names a route, a field or JSON cannot be followed in this page.
const isForBackends = (text) => /\b(GET|POST|PUT|PATCH|DELETE) \/|\/docs\b|\{\w+\}|"\w+":|(^|\s)'[\w.]+'/.test(text);

export const sentence = (text) => text.replace(/^[a-z]/, (first) => first.toUpperCase()).replace(/[.?]?$/, (end) => end || ".");

export const plainWarnings = (warnings) => warnings.map(inWords).filter((text) => !isForBackends(text)).map(sentence);

// plainRefusal ends with nextStep if the node has given no advice that the reader can follow.
export function plainRefusal(text, warnings, nextStep) {
  const [pattern, replacement] = known.find(([candidate]) => candidate.test(text)) ?? [];
  if (pattern) return text.replace(pattern, replacement);

  const advice = plainWarnings(warnings);
  return [sentence(inWords(text)), ...(advice.length ? advice : [nextStep])].join(" ").trim();
}
