// The dialogs for a project's settings, a new key, and secrets.
import { $, el, onSubmit } from "./dom.js";
import { copier } from "./view.js";

// ask shows the form of a dialog until send succeeds.
function ask(id, title, send) {
  const fault = $(id).querySelector("[role=alert]");
  fault.textContent = "";
  $(`${id}-title`).textContent = title;
  onSubmit($(id).querySelector("form"), () => send().then(() => $(id).close(), (e) => (fault.textContent = e.message)));
  $(`${id}-cancel`).onclick = () => $(id).close();
  $(id).showModal();
}

// askForSettings passes on only what was edited, so it keeps another operator's change, and a default stays one.
export function askForSettings(project, save) {
  const fields = [...$("settings").querySelectorAll("input[name]")];
  const before = (field) => String(project[field.name] ?? "");
  const after = ({ type, value }) => (value === "" ? null : type === "number" ? Number(value) : value);
  for (const field of fields) field.value = before(field);
  $("new-webhook-secret").checked = false;

  ask("settings", `Settings of ${project.name}`, () => {
    const changes = fields.filter((field) => field.value !== before(field)).map((field) => [field.name, after(field)]);
    return save({ ...Object.fromEntries(changes), newWebhookSecret: $("new-webhook-secret").checked });
  });
}

// askForKey has no project for a key of the whole server, which is always read-only.
export function askForKey(project, add) {
  $("key-label").value = "";
  $("key-read-only").checked = $("key-read-only").disabled = !project;
  ask("new-key", `Add a key to ${project?.name ?? "the whole server"}`, () => add({ label: $("key-label").value.trim(), readOnly: $("key-read-only").checked }));
}

// showSecrets takes pairs of a name and a value. They leave the page with the dialog.
export function showSecrets(title, secrets) {
  const row = ([name, value]) => el("p", { className: "secret" },
    el("label", {}, name, el("input", { value, readOnly: true, className: "id" })),
    el("button", { type: "button", ariaLabel: `Copy: ${name}`, onclick: copier(value, "text", $("secret-copied")) }, "Copy"));
  $("secrets-title").textContent = title;
  $("secret-copied").textContent = "";
  $("secret-list").replaceChildren(...secrets.map(row));
  $("secrets").onclose = () => $("secret-list").replaceChildren();
  $("secrets").showModal();
}
