defmodule Fjord.Fake.Cluster do
  @moduledoc false
  # The rooms and the event log of Fjord.Fake.

  alias Fjord.Fake.{Arguments, Peer}
  alias Fjord.Schema

  @address "localhost:5002"
  @of_a_peer ~w(delete_peer update_peer promote_viewer connect disconnect)a
  @of_a_room ~w(get_room delete_room add_peer end_meeting)a ++ @of_a_peer

  # A room's `peers` are those of `Peer`. The log has the newest event first.
  defstruct rooms: %{}, log: []

  @type t :: %__MODULE__{rooms: map(), log: [map()]}

  @spec call(t(), atom(), list()) :: {Fjord.result(term()) | :not_simulated, t()}
  def call(cluster, function, args) do
    with {:ok, args} <- Arguments.read(function, args),
         :ok <- check(function, args),
         {status, value, cluster} <- run(cluster, function, args) do
      {{status, value}, cluster}
    else
      other -> {other, cluster}
    end
  end

  # A server makes these checks before it looks for the room.
  defp check(:add_peer, [_room, options, _attempt]),
    do: with({:ok, _peer} <- Peer.new("", options), do: :ok)

  defp check(:update_peer, [_room, _peer, %{hidden: true}]),
    do: {:error, {:invalid, :hidden, "must be false, because only a new peer can be hidden"}}

  defp check(:update_peer, [_room, _peer, options]) do
    cond do
      options[:permissions] == %{} -> {:error, {:invalid, :permissions, "must not be empty"}}
      options == %{} -> {:error, {:refused, "Expected an option to change"}}
      true -> :ok
    end
  end

  defp check(_function, _args), do: :ok

  defp run(_cluster, :subscribe, [_pid, _options]), do: {:ok, self()}

  defp run(cluster, :list_rooms, []),
    do: {:ok, Enum.map(Enum.sort(cluster.rooms), &show(elem(&1, 1)))}

  defp run(cluster, :get_events, [options]) do
    length = length(cluster.log)
    named = %{nil => "0", "" => "0", "now" => "#{length}"}

    case Integer.parse(Map.get(named, options[:after], options[:after])) do
      {from, ""} when from >= 0 ->
        unread = cluster.log |> Enum.take(max(length - from, 0)) |> Enum.reverse()
        wanted = Enum.filter(unread, &(options[:room] in [nil, &1.data.room_id]))
        {events, rest} = Enum.split(wanted, options[:limit] || 100)
        cursor = if rest == [], do: "#{length}", else: List.last(events).id

        {:ok,
         %{
           events: events,
           cursor: cursor,
           more: rest != [],
           missing_nodes: [],
           evicted_until: nil
         }}

      _other ->
        {:error, {:invalid, :after, "must be the whole cursor of an earlier response"}}
    end
  end

  defp run(cluster, :emit, [id, type, details]),
    do: {:ok, nil, emit(cluster, id, [{type, details}])}

  defp run(cluster, :create_room, [%{room_id: id}]) when is_map_key(cluster.rooms, id),
    do: {:error, :room_already_exists}

  defp run(cluster, :create_room, [%{room_id: id} = options]) do
    %{config: config} = room = Schema.default(:room)
    room = %{room | id: id, config: Map.merge(config, Map.take(options, Map.keys(config)))}

    {:ok, Map.put(room, :address, @address),
     emit(put_in(cluster.rooms[id], room), id, room_created: %{})}
  end

  defp run(cluster, function, [id | args]) when function in @of_a_room do
    with %{} = room <- Map.get(cluster.rooms, id, {:error, :room_not_found}),
         do: in_room(cluster, room, function, args)
  end

  defp run(_cluster, _function, _args), do: :not_simulated

  defp in_room(_cluster, room, :get_room, []), do: {:ok, show(room)}

  defp in_room(cluster, room, :delete_room, []) do
    events =
      Enum.flat_map(room.peers, fn peer ->
        Peer.report(peer, :room_ended) ++
          [Peer.event(:peer_deleted, peer, reason: peer.connection && :room_ended)]
      end)

    cluster = %{cluster | rooms: Map.delete(cluster.rooms, room.id)}
    {:ok, %{id: room.id}, emit(cluster, room.id, events ++ [room_deleted: %{}])}
  end

  # A peer that is not connected stays, because its removal would revoke its token.
  defp in_room(cluster, room, :end_meeting, []) do
    cluster =
      for %{connection: {_, _}} = peer <- room.peers, reduce: cluster do
        cluster -> elem(of_peer(cluster, cluster.rooms[room.id], peer, :delete_peer, [%{}]), 2)
      end

    {:ok, %{room_id: room.id}, cluster}
  end

  defp in_room(cluster, room, :add_peer, [options, %{peer_id: id}]) do
    {:ok, new} = Peer.new(id, options)

    cond do
      known = with_identity(room, new.shown.identity) ->
        with {:ok, peer} <- Peer.add_again(known, new),
             do: {:ok, access(room, peer), change(cluster, room, [known, peer])}

      room.config.max_peers && length(room.peers) >= room.config.max_peers ->
        {:error, :room_full}

      true ->
        cluster = put_in(cluster.rooms[room.id].peers, room.peers ++ [new])
        {:ok, access(room, new), emit(cluster, room.id, [Peer.event(:peer_added, new)])}
    end
  end

  defp in_room(cluster, room, function, [id | args]) do
    with %{} = peer <- Enum.find(room.peers, {:error, :peer_not_found}, &(&1.shown.id == id)),
         do: of_peer(cluster, room, peer, function, args)
  end

  defp of_peer(cluster, room, peer, :delete_peer, [_options]) do
    {events, _peer} = Peer.disconnect(peer, :removed)
    cluster = put_in(cluster.rooms[room.id].peers, room.peers -- [peer])

    {:ok, %{id: peer.shown.id, room_id: room.id},
     emit(cluster, room.id, events ++ [Peer.event(:peer_deleted, peer)])}
  end

  defp of_peer(cluster, room, peer, :update_peer, [options]) do
    if with_identity(room, options[:identity]) in [nil, peer] do
      {steps, reason} = Peer.update(peer, options)
      cluster = change(cluster, room, [peer | steps])
      if reason, do: {:error, reason, cluster}, else: {:ok, ids(room, peer), cluster}
    else
      {:error, :identity_taken}
    end
  end

  defp of_peer(cluster, room, peer, :promote_viewer, []),
    do: {:ok, ids(room, peer), change(cluster, room, [peer, Peer.promote(peer)])}

  defp of_peer(cluster, room, peer, :connect, [metadata]),
    do: {:ok, nil, change(cluster, room, [peer, Peer.connect(peer, metadata)])}

  defp of_peer(cluster, room, peer, :disconnect, [reason]) do
    {events, peer} = Peer.disconnect(peer, reason)
    {:ok, nil, cluster |> put(room, peer) |> emit(room.id, events)}
  end

  defp with_identity(room, identity),
    do: identity && Enum.find(room.peers, &(&1.shown.identity == identity))

  defp show(room),
    do: Map.merge(room, %{peers: Enum.map(room.peers, & &1.shown), node: Fjord.Fake})

  defp ids(room, peer), do: %{room_id: room.id, peer_id: peer.shown.id}

  defp access(room, %{shown: peer}) do
    path = if peer.type == :agent, do: "/socket/agent/websocket", else: "/socket/peer/websocket"

    Map.merge(peer, %{
      room_id: room.id,
      token: "fake-#{peer.id}",
      peer_websocket_url: @address <> path,
      url: "ws://" <> @address <> path
    })
  end

  defp change(cluster, room, states) do
    events = Enum.concat(Enum.zip_with(states, tl(states), &Peer.changes/2))
    cluster |> put(room, List.last(states)) |> emit(room.id, events)
  end

  defp put(cluster, room, peer) do
    peers = Enum.map(room.peers, &if(&1.shown.id == peer.shown.id, do: peer, else: &1))
    put_in(cluster.rooms[room.id].peers, peers)
  end

  defp emit(cluster, room_id, events) do
    for {type, details} <- events, reduce: cluster do
      %{log: log} ->
        data = Schema.event(type, Map.put(details, :room_id, room_id))

        %{
          cluster
          | log: [
              %{id: "#{length(log) + 1}", type: type, timestamp: DateTime.utc_now(), data: data}
              | log
            ]
        }
    end
  end
end
