defmodule Fjord.Result do
  @moduledoc false
  # Adds the keys that nodes of release 0.4.0 leave out.

  alias Fjord.Schema

  @spec complete(term(), atom()) :: term()
  def complete({:ok, room}, function) when function in [:create_room, :get_room],
    do: {:ok, room(room)}

  def complete({:ok, rooms}, :list_rooms), do: {:ok, Enum.map(rooms, &room/1)}

  def complete({:ok, peer}, :add_peer),
    do: {:ok, Map.put_new_lazy(peer(peer), :url, fn -> url(peer.peer_websocket_url) end)}

  def complete(result, _function), do: result

  defp url(address),
    do: if(URI.parse("//" <> address).port in [nil, 443], do: "wss://", else: "ws://") <> address

  defp room(room) do
    config = Map.merge(Schema.default(:room).config, room.config)
    %{room | config: config, peers: Enum.map(room.peers, &peer/1)}
  end

  defp peer(peer), do: Map.merge(Schema.default(:peer), peer)
end
