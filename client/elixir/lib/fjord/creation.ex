defmodule Fjord.Creation do
  @moduledoc false
  # The package chooses the id of a new room or peer, so that a retry on any node finds it.

  alias Fjord.{Client, Input, Nodes}

  @spec create_room(Fjord.options(), pos_integer()) :: Fjord.result(map())
  def create_room(options, timeout) do
    id = with nil <- Input.get(options, :room_id), do: uuid()
    args = [Input.put(options, :room_id, id)]

    Client.run(:create_room, timeout, fn
      %{status: %{chosen_ids: false}} = attempt ->
        Client.request_once(attempt, :create_room, args)

      attempt ->
        case Client.request(attempt, :create_room, args) do
          {:error, :room_already_exists} when attempt.repeated -> read_created(attempt, id)
          outcome -> outcome
        end
    end)
  end

  defp read_created(attempt, id) do
    case Client.request(attempt, :get_room, [id]) do
      {:ok, room} ->
        {:ok, room |> Map.delete(:node) |> Map.put(:address, Nodes.all()[room.node][:address])}

      # The failed attempt has only reserved the id, and that reservation will expire.
      {:error, :room_not_found} ->
        {:uncertain, :reserved}

      outcome ->
        outcome
    end
  end

  @spec add_peer(Fjord.id(), Fjord.options(), pos_integer()) :: Fjord.result(map())
  def add_peer(room, options, timeout) do
    id = uuid()

    Client.run(
      :add_peer,
      timeout,
      &Client.request(&1, :add_peer, [room, options, %{peer_id: id, retry: &1.repeated}])
    )
  end

  @spec uuid() :: String.t()
  def uuid do
    <<a::48, _::4, b::12, _::2, c::62>> = :crypto.strong_rand_bytes(16)
    hex = Base.encode16(<<a::48, 4::4, b::12, 2::2, c::62>>, case: :lower)
    <<p::binary-8, q::binary-4, r::binary-4, s::binary-4, t::binary>> = hex
    "#{p}-#{q}-#{r}-#{s}-#{t}"
  end
end
