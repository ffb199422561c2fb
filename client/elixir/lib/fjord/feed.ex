defmodule Fjord.Feed do
  @moduledoc false
  # Combines the event log and the snapshots of one room into the messages for its subscribers.
  # It has no process and no clock.
  #
  # A killed node can lose its last events. A feed then reads a snapshot, waits until the log has been
  # read to its end, and infers the events that are still missing.

  alias Fjord.{Room, Schema}

  # `pending` has the events since a snapshot was requested, newest first, and is nil otherwise.
  # `gone` has the peer ids, and `:room`, whose deletion was inferred last. Their events may follow.
  defstruct room: nil, pending: nil, snapshot: nil, gone: []

  @type event :: {atom(), map()}
  @type t :: %__MODULE__{
          room: Room.t() | nil,
          pending: [event()] | nil,
          snapshot: Room.t() | nil,
          gone: [String.t() | :room]
        }

  @spec requested(t()) :: t()
  def requested(feed), do: %{feed | pending: [], snapshot: nil}

  @spec loaded(t(), Room.t()) :: {[event()], t()}
  def loaded(%{room: nil} = feed, room) do
    {events, feed} =
      Enum.flat_map_reduce(Enum.reverse(feed.pending), %__MODULE__{room: room}, &event(&2, &1))

    {[{:room_state, room} | events], feed}
  end

  def loaded(feed, room), do: {[], %{feed | snapshot: room}}

  @spec event(t(), event()) :: {[event()], t()}
  def event(feed, {type, details} = event) do
    feed = %{feed | pending: feed.pending && [event | feed.pending]}

    cond do
      # An inferred deletion has not told subscribers that the room failed.
      type == :room_crashed and :room in feed.gone and not feed.room.exists ->
        {[event], %{feed | gone: feed.gone -- [:room]}}

      feed.room == nil or known?(feed.room, type, details) or late?(feed, type, details) ->
        {[], feed}

      true ->
        {[event], %{feed | room: Room.apply(feed.room, type, details)}}
    end
  end

  defp late?(feed, type, %{peer_id: id}) when type in [:peer_disconnected, :peer_deleted],
    do: not is_map_key(feed.room.peers, id) and id in feed.gone

  defp late?(_feed, _type, _details), do: false

  # An event is known if the first snapshot has included it, or if it was inferred.
  defp known?(room, :room_created, _details), do: room.exists

  defp known?(room, type, _details) when type in [:room_deleted, :room_crashed],
    do: not room.exists

  defp known?(room, :peer_added, details), do: Map.has_key?(room.peers, details.peer_id)

  defp known?(room, :peer_connected, details),
    do: room.peers[details.peer_id][:status] == :connected

  defp known?(room, :peer_disconnected, details),
    do: room.peers[details.peer_id][:status] == :disconnected

  defp known?(room, :track_added, details),
    do: room.peers[details[:peer_id]][:tracks][details.track.id] != nil

  defp known?(_room, _type, _details), do: false

  @doc "Follows a read of the log that began after `loaded/2` and reached the end."
  @spec caught_up(t()) :: {[event()], t()}
  def caught_up(%{snapshot: nil} = feed), do: {[], feed}

  def caught_up(feed) do
    # The snapshot may or may not include these events, and applying one again changes nothing.
    target =
      List.foldr(feed.pending, feed.snapshot, fn {type, details}, room ->
        Room.apply(room, type, details)
      end)

    common = %{room_id: target.room_id, inferred: true}

    events =
      for {type, details} <- changes(feed.room, target),
          do: {type, Schema.event(type, Map.merge(details, common))}

    {events, next} = Enum.flat_map_reduce(events, %__MODULE__{room: feed.room}, &event(&2, &1))

    gone =
      for {type, details} <- events,
          type in [:peer_deleted, :room_deleted],
          do: details[:peer_id] || :room

    {events, %{next | gone: if(gone == [], do: feed.gone, else: gone)}}
  end

  defp changes(from, to) do
    ids = Enum.uniq(Map.keys(from.peers) ++ Map.keys(to.peers))
    peers = Enum.flat_map(ids, &peer_changes(from.peers[&1], to.peers[&1]))
    if to.exists, do: [{:room_created, %{}} | peers], else: peers ++ [{:room_deleted, %{}}]
  end

  defp peer_changes(nil, to),
    do: [
      {:peer_added, about(to, metadata: to.metadata)}
      | peer_changes(%{to | status: :disconnected, tracks: %{}}, to)
    ]

  defp peer_changes(from, nil),
    do:
      peer_changes(from, %{from | status: :disconnected, tracks: %{}}) ++
        [{:peer_deleted, about(from, reason: nil)}]

  defp peer_changes(from, %{status: :disconnected} = to),
    do:
      update(from, to) ++
        track_changes(from, to) ++ [{:peer_disconnected, about(to, reason: nil)}]

  defp peer_changes(from, to),
    do: [{:peer_connected, about(to)} | update(from, to)] ++ track_changes(from, to)

  defp update(from, to) do
    if Enum.all?([:metadata, :identity, :attributes, :hidden], &(from[&1] == to[&1])),
      do: [],
      else: [{:peer_metadata_updated, about(to, metadata: to.metadata)}]
  end

  defp track_changes(from, to) do
    for {id, track} <- Map.merge(from.tracks, to.tracks), from.tracks[id] != to.tracks[id] do
      type =
        cond do
          from.tracks[id] == nil -> :track_added
          to.tracks[id] == nil -> :track_removed
          true -> :track_metadata_updated
        end

      {type, %{peer_id: to.id, component_id: nil, track: track}}
    end
  end

  defp about(peer, more \\ []),
    do:
      Enum.into(more, %{
        peer_id: peer.id,
        peer_type: nil,
        identity: peer.identity,
        attributes: peer.attributes,
        hidden: peer.hidden
      })
end
