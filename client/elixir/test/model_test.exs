defmodule Fjord.ModelTest do
  # Runs random operations on real nodes and on the fake. `mix test --seed` repeats them.
  use ExUnit.Case, async: true
  alias Fjord.{Fake.Cluster, Room, Schema, Test.Browser}

  @moduletag :cluster
  @moduletag :model
  @moduletag timeout: 600_000

  @steps if :long in ExUnit.configuration()[:include], do: 2_500, else: 200
  @metadata [{"null", nil}, {~s({"hand":true}), %{"hand" => true}}, {~s("text"), "text"}]
  @wrong [
    7,
    -1,
    1.5,
    "",
    " ",
    "a b",
    "true",
    :other,
    true,
    [],
    [1],
    [a: 1],
    %{1 => 1},
    {1},
    <<255>>,
    String.duplicate("x", 9_000)
  ]

  test "a subscriber, get_room and the fake agree after each operation" do
    start = %{
      id: "model",
      fake: %Cluster{},
      room: nil,
      sockets: %{},
      access: %{},
      reports: [],
      history: []
    }

    state =
      Enum.reduce(1..@steps, subscribe(start, start.id), fn _, state ->
        step(state, choose(state))
      end)

    state = step(state, {:delete_room, [state.id]})
    for report <- state.reports, do: expect_report(report)
    refute_received {:fjord, _, _}

    types = for event <- state.fake.log, uniq: true, do: event.type
    assert ~w(peer_connected peer_disconnected peer_metadata_updated peer_report)a -- types == []
  end

  test "the fake refuses what a node refuses, for each option" do
    differences =
      for function <- [:create_room, :add_peer, :update_peer, :delete_peer],
          {path, _schema} <- [{[:misspelled], nil} | Schema.options(function)[nil]],
          value <- @wrong,
          # A node ignores the output of a peer that is not an agent.
          base = if(hd(path) == :output, do: [type: :agent], else: []) do
        options = List.foldr(path, value, &[{&1, &2}]) ++ base
        args = %{create_room: [], add_peer: ["absent"]}[function] || ["absent", "absent"]
        real = apply(Fjord, function, args ++ [options])
        with {:ok, room} <- real, do: {:ok, _} = Fjord.delete_room(room)

        {fake, _} =
          Cluster.call(%Cluster{}, function, fake_args(function, args ++ [options], real))

        if comparable(fake) != comparable(real), do: {function, options, fake: fake, real: real}
      end

    assert Enum.filter(differences, & &1) == []
  end

  defp subscribe(state, id) do
    :ok = Fjord.unsubscribe(state.id)
    :ok = Fjord.subscribe(id)
    assert_received {:fjord, :room_state, room}
    %{state | id: id, room: room}
  end

  defp choose(%{room: %{exists: false}} = state) do
    options =
      some(
        max_peers: [0, 3, 5, 5],
        video_codec: [:h264, "vp8"],
        persistent: [true, false],
        peerless_purge_timeout: [600]
      )

    pick([{9, {:create_room, [[room_id: state.id] ++ options]}}, {1, {:add_peer, [state.id, []]}}])
  end

  defp choose(%{id: id} = state) do
    peers = state.fake.rooms[id].peers

    peer =
      if peers != [] and :rand.uniform(20) > 1,
        do: Enum.random(peers).shown,
        else: %{id: "absent", type: nil}

    flags = [true, false]

    permissions =
      some(for key <- Enum.sort(Map.keys(Schema.default(:peer).permissions)), do: {key, flags})

    common = [
      identity: ["ana", :ben, 7],
      attributes: [[], [name: "Ana"], %{name: nil, at: ~D[2026-01-01]}],
      permissions: [permissions]
    ]

    new = [
      hidden: [true],
      type: [:agent, "webrtc"],
      metadata: [[seat: 1], false],
      subscribe_mode: [:manual, :auto]
    ]

    browser =
      cond do
        state.sockets[peer.id] -> {:disconnect, [id, peer.id, :left]}
        peer.type == :webrtc -> {:connect, [id, peer.id, Enum.random(@metadata)]}
        true -> {:get_room, [id]}
      end

    pick([
      {8, {:add_peer, [id, some(common ++ new)]}},
      {8, browser},
      {6, {:update_peer, [id, peer.id, some(common ++ [hidden: [false, false, true]])]}},
      {3, {:promote_viewer, [id, peer.id]}},
      {3, {:delete_peer, [id, peer.id, some(reason: ["bye"])]}},
      {1, {:end_meeting, [id]}},
      {1, {:delete_room, [id]}}
    ])
  end

  defp some(options),
    do: for({key, values} <- options, :rand.uniform(3) == 1, do: {key, Enum.random(values)})

  defp pick(weighted),
    do: Enum.random(for {weight, choice} <- weighted, _ <- 1..weight, do: choice)

  defp step(state, {function, args} = operation) do
    state = %{state | history: Enum.take([operation | state.history], 15)}
    {real, state} = perform(state, function, args)
    {result, fake} = Cluster.call(state.fake, function, fake_args(function, args, real))
    assert comparable(result) == comparable(real)
    events = Enum.reverse(Enum.drop(fake.log, -length(state.fake.log)))

    # With Fishjam's request routing, the server chooses the id.
    state =
      case real do
        {:ok, %{config: _, id: id}} when id != state.id -> subscribe(state, id)
        _same_id -> Enum.reduce(events, state, &expect/2)
      end

    compare_rooms(%{state | fake: fake}, 500)
  rescue
    error in ExUnit.AssertionError ->
      history = Enum.map_join([operation | state.history], &"\n#{inspect(&1)}")

      reraise %{error | message: "#{error.message}\nlast operations, newest first: #{history}"},
              __STACKTRACE__
  end

  defp perform(state, :connect, [_room, id, {json, _term}]),
    do: {{:ok, nil}, put_in(state.sockets[id], Browser.join(state.access[id], json))}

  defp perform(state, :disconnect, [_room, id, _reason]) do
    {socket, state} = pop_in(state.sockets[id])
    Browser.leave(socket)
    {{:ok, nil}, state}
  end

  defp perform(state, function, args) do
    case apply(Fjord, function, args) do
      {:ok, %{token: _} = peer} -> {{:ok, peer}, put_in(state.access[peer.id], peer)}
      result -> {result, state}
    end
  end

  # The fake gets the ids that the package or the server has chosen.
  defp fake_args(:create_room, [options], {:ok, room}), do: [[room_id: room.id] ++ options]
  defp fake_args(:add_peer, args, {:ok, peer}), do: args ++ [%{peer_id: peer.id}]
  defp fake_args(:add_peer, args, _error), do: args ++ [%{peer_id: "new"}]
  defp fake_args(:connect, [room, peer, {_json, term}], _real), do: [room, peer, term]
  defp fake_args(_function, args, _real), do: args

  # A report comes from the peer's media node, so it has no fixed place among the room's events.
  defp expect(%{type: :peer_report, data: data}, state),
    do: %{state | reports: state.reports ++ [data]}

  defp expect(event, state) do
    assert_receive {:fjord, type, details} when type != :peer_report
    assert {event.type, event.data} == {type, Map.drop(details, [:timestamp, :event_id])}
    %{state | room: Room.apply(state.room, type, details)}
  end

  defp expect_report(%{peer_id: id, report: %{reason: reason} = fake}) do
    assert_receive {:fjord, :peer_report, %{peer_id: ^id, report: %{reason: ^reason} = real}}
    assert Enum.sort(Map.keys(fake)) == Enum.sort(Map.keys(real))
  end

  # A spanning room's replica on the called node can be behind the events of its owner.
  defp compare_rooms(state, tries) do
    {real, {fake, _}} =
      {Fjord.get_room(state.id), Cluster.call(state.fake, :get_room, [state.id])}

    if comparable(real) != comparable(fake) and tries > 0 do
      Process.sleep(10)
      compare_rooms(state, tries - 1)
    else
      assert comparable(fake) == comparable(real)

      assert state.room ==
               Room.new(state.id, with({:ok, room} <- real, do: room, else: (_ -> nil)))

      state
    end
  end

  # Keeps every key, but not the values that depend on the node, nor the wording of errors.
  defp comparable({:ok, value}), do: {:ok, comparable(value)}
  defp comparable({:error, {:invalid, key, _text}}), do: {:invalid, key}

  defp comparable({:error, {class, text}}) when class != :unknown_key and is_binary(text),
    do: class

  defp comparable(list) when is_list(list), do: Enum.map(list, &comparable/1)

  defp comparable(%{} = map) do
    Map.new(Map.delete(map, :warning), fn
      {key, _value} when key in [:node, :address, :token] ->
        {key, :any}

      {key, url} when key in [:peer_websocket_url, :url] ->
        {key, String.replace(url, ~r/[\w.]+:\d+/, "")}

      {key, value} ->
        {key, comparable(value)}
    end)
  end

  defp comparable(other), do: other
end
