defmodule Fjord.FeedTest do
  use ExUnit.Case, async: true
  alias Fjord.{Feed, Room}

  test "subscribers reach the room's state, whichever events a crash loses" do
    for seed <- 1..300 do
      :rand.seed(:exsss, seed)
      {_, start} = history(%Room{room_id: "r"}, 10)
      {overlap, first_snapshot} = history(start, 2)
      {lossy, later} = history(first_snapshot, 20)
      {included, snapshot} = history(later, 2)
      {newer, truth} = history(snapshot, 2)

      request = &{[], Feed.requested(&1)}
      events = fn list -> for event <- list, do: &Feed.event(&1, event) end

      steps = [
        request,
        events.(overlap),
        &Feed.loaded(&1, first_snapshot),
        events.(Enum.filter(lossy, fn _ -> :rand.uniform(4) > 1 end)),
        request,
        &Feed.loaded(&1, snapshot),
        events.(included ++ newer),
        &Feed.caught_up/1
      ]

      {messages, _feed} = Enum.flat_map_reduce(List.flatten(steps), %Feed{}, & &1.(&2))
      assert [{:room_state, ^first_snapshot} | _] = messages
      assert {seed, Enum.reduce(messages, nil, &play/2)} == {seed, truth}
    end
  end

  test "without loss, every event is passed on and none is inferred" do
    :rand.seed(:exsss, 1)
    {events, truth} = history(%Room{}, 500)

    assert {^events, feed} =
             Enum.flat_map_reduce(events, %Feed{room: %Room{}}, &Feed.event(&2, &1))

    {[], feed} = feed |> Feed.requested() |> Feed.loaded(truth)
    assert {[], _} = Feed.caught_up(feed)
  end

  test "a lost promotion is inferred" do
    [viewer, speaker] =
      for hidden <- [true, nil],
          do: play({:peer_connected, %{peer_id: "p", hidden: hidden}}, %Room{exists: true})

    {[], feed} = %Feed{room: viewer} |> Feed.requested() |> Feed.loaded(speaker)
    {events, _feed} = Feed.caught_up(feed)
    assert [%{id: "p"}] = Room.participants(Enum.reduce(events, viewer, &play/2))
  end

  test "after an inferred deletion, the log adds only the crash" do
    peer = %{peer_id: "p"}
    room = play({:peer_connected, peer}, %Room{exists: true})
    {[], feed} = %Feed{room: room} |> Feed.requested() |> Feed.loaded(%Room{})
    assert {[peer_disconnected: _, peer_deleted: _, room_deleted: _], feed} = Feed.caught_up(feed)
    late = [peer_disconnected: peer, peer_deleted: peer, room_crashed: %{}, room_crashed: %{}]
    assert {[room_crashed: _], _} = Enum.flat_map_reduce(late, feed, &Feed.event(&2, &1))
  end

  defp play({type, details}, room), do: Room.apply(room, type, details)

  defp history(room, length) do
    Enum.map_reduce(1..length, room, fn _, room ->
      event = Enum.random(possible(room))
      {event, play(event, room)}
    end)
  end

  defp possible(%{exists: false}), do: [room_created: %{}]

  defp possible(room) do
    of_peers =
      for {id, peer} <- room.peers,
          {type, details} <- of_peer(peer),
          _ <- 1..3,
          do: {type, Map.put(details, :peer_id, id)}

    [room_deleted: %{}, peer_added: %{peer_id: "#{:rand.uniform()}"}] ++ of_peers
  end

  defp of_peer(%{status: :disconnected}),
    do: [
      peer_connected: %{},
      peer_deleted: %{},
      peer_metadata_updated: %{metadata: :rand.uniform()}
    ]

  defp of_peer(peer) do
    changes =
      for {id, _} <- peer.tracks,
          type <- [:track_removed, :track_metadata_updated],
          do: {type, %{track: %{id: id, metadata: :rand.uniform()}}}

    [peer_disconnected: %{}, track_added: %{track: %{id: "#{:rand.uniform()}"}}] ++ changes
  end
end
