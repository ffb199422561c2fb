defmodule Fjord.Room do
  @moduledoc """
  The peers of a room, as its events describe them.

      def handle_info({:fjord, type, details}, socket) do
        {:noreply, update(socket, :room, &Fjord.Room.apply(&1, type, details))}
      end
  """

  import Kernel, except: [apply: 3]

  defstruct room_id: nil, exists: false, peers: %{}

  @type track :: %{
          id: String.t(),
          type: :audio | :video,
          metadata: term(),
          muted_by: :peer | :server | nil
        }
  @type peer :: %{
          id: String.t(),
          status: :connected | :disconnected,
          identity: String.t() | nil,
          attributes: map(),
          metadata: term(),
          hidden: boolean(),
          tracks: %{String.t() => track()}
        }
  @type t :: %__MODULE__{
          room_id: String.t() | nil,
          exists: boolean(),
          peers: %{String.t() => peer()}
        }

  @doc "Returns the connected peers, without hidden viewers, sorted by identity."
  @spec participants(t()) :: [peer()]
  def participants(room) do
    for({_id, %{status: :connected, hidden: false} = peer} <- room.peers, do: peer)
    |> Enum.sort_by(&{&1.identity, &1.id})
  end

  @doc "Returns the state after a message of `Fjord.subscribe/1`."
  @spec apply(t() | nil, atom(), map()) :: t()
  def apply(_room, :room_state, state), do: state
  def apply(room, :room_created, _details), do: %{room | exists: true}

  def apply(room, type, _details) when type in [:room_deleted, :room_crashed],
    do: %{room | exists: false, peers: %{}}

  def apply(room, :peer_added, details),
    do: %{
      room
      | peers: Map.put_new(room.peers, details.peer_id, new_peer(details.peer_id, details))
    }

  def apply(room, :peer_connected, details),
    do:
      room
      |> apply(:peer_added, details)
      |> update(
        details,
        &%{identify(&1, details) | status: :connected, hidden: details[:hidden] == true}
      )

  def apply(room, :peer_disconnected, details),
    do: update(room, details, &%{&1 | status: :disconnected, tracks: %{}})

  def apply(room, :peer_crashed, details), do: apply(room, :peer_disconnected, details)

  def apply(room, :peer_deleted, details),
    do: %{room | peers: Map.delete(room.peers, details.peer_id)}

  def apply(room, :peer_metadata_updated, details),
    do:
      update(
        room,
        details,
        &%{identify(&1, details) | metadata: details.metadata, hidden: hidden?(&1, details)}
      )

  def apply(room, :peer_permissions_updated, details),
    do: update(room, details, &%{&1 | hidden: hidden?(&1, details)})

  def apply(room, type, %{track: track} = details)
      when type in [:track_added, :track_metadata_updated],
      do: update(room, details, &put_in(&1.tracks[track.id], track))

  def apply(room, :track_removed, details),
    do: update(room, details, &%{&1 | tracks: Map.delete(&1.tracks, details.track.id)})

  def apply(room, _type, _details), do: room

  @doc false
  @spec new(String.t(), Fjord.room() | nil) :: t()
  def new(id, nil), do: %__MODULE__{room_id: id}

  def new(id, room) do
    peers =
      Map.new(room.peers, fn peer ->
        tracks = Map.new(peer.tracks, &{&1.id, Map.take(&1, [:id, :type, :metadata, :muted_by])})
        {peer.id, %{new_peer(peer.id, peer) | status: peer.status, tracks: tracks}}
      end)

    %__MODULE__{room_id: id, exists: true, peers: peers}
  end

  defp new_peer(id, details) do
    identify(
      %{
        id: id,
        status: :disconnected,
        metadata: details[:metadata],
        hidden: details[:hidden] == true,
        tracks: %{}
      },
      details
    )
  end

  defp identify(peer, details),
    do: Map.merge(peer, %{identity: details[:identity], attributes: details[:attributes] || %{}})

  # A server's event about a change does not have `hidden`. A viewer can never publish, and its
  # promotion always lets it, so the permissions show a promotion on every release.
  defp hidden?(_peer, %{hidden: hidden}) when is_boolean(hidden), do: hidden

  defp hidden?(_peer, %{permissions: %{} = may})
       when may.publish_audio or may.publish_video or may.publish_screen,
       do: false

  defp hidden?(peer, _details), do: peer.hidden

  defp update(room, details, change),
    do: %{room | peers: Map.replace_lazy(room.peers, details[:peer_id], change)}
end
