defmodule MyAppWeb.CallLive do
  @moduledoc "A video call with a live list of participants. Its hook is in call_hook.js."

  use MyAppWeb, :live_view
  require Logger

  @impl true
  def mount(%{"room" => id}, session, socket) do
    # Decide here whether the user may enter this room. Without a user id, each join is a new guest.
    socket = assign(socket, room_id: id, user_id: session["user_id"], room: nil, error: nil)
    if connected?(socket), do: Fjord.subscribe(id, wait: false)
    {:ok, socket}
  end

  @impl true
  def handle_event("join", %{"name" => name}, %{assigns: assigns} = socket) do
    user = [identity: assigns.user_id, attributes: [name: String.slice(name, 0, 50)]]

    with :ok <- ensure_room(assigns.room_id),
         {:ok, peer} <- Fjord.add_peer(assigns.room_id, user) do
      access = %{url: peer.url, token: peer.token}
      {:noreply, socket |> assign(error: nil) |> push_event("call:join", access)}
    else
      {:error, reason} ->
        Logger.warning("Cannot join #{inspect(assigns.room_id)}: #{inspect(reason)}")
        {:noreply, assign(socket, error: explain(reason))}
    end
  end

  @impl true
  def handle_info({:fjord, type, details}, socket),
    do: {:noreply, update(socket, :room, &Fjord.Room.apply(&1, type, details))}

  @impl true
  def render(assigns) do
    ~H"""
    <p :if={@error} role="alert"><%= @error %></p>
    <%!-- The hook owns these elements, so the call continues when the LiveView reconnects. --%>
    <div id={"call-#{Base.encode16(@room_id)}"} phx-hook="Call" phx-update="ignore">
      <div data-lobby>
        <form id="join" phx-submit="join">
          <label>Your name <input name="name" maxlength="50" required /></label>
          <button>Join</button>
        </form>
      </div>
      <button data-leave hidden>Leave</button>
      <p role="status"></p>
      <div data-videos></div>
    </div>
    <p :if={!@room}>Waiting for the list of participants…</p>
    <ul :if={@room} id="participants">
      <li :for={peer <- Fjord.Room.participants(@room)}><%= peer.attributes["name"] || "Guest" %></li>
    </ul>
    """
  end

  # With these timeouts, Fjord deletes peers that have left and rooms that are empty.
  defp ensure_room(id) do
    options = [room_id: id, peer_disconnected_timeout: 300, peerless_purge_timeout: 300]

    case Fjord.create_room(options) do
      {:error, reason} when reason != :room_already_exists -> {:error, reason}
      _exists -> :ok
    end
  end

  defp explain(:room_full), do: "This room is full."
  defp explain({:invalid, :room_id, text}), do: "The room's name #{text}."
  defp explain({:invalid, :attributes, _text}), do: "Choose another name."
  defp explain(_reason), do: "Calls are not available. Try again in a moment."
end
