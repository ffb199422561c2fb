defmodule MyApp.Attendance do
  @moduledoc """
  Stores each visit to a room, also those that end while the application is down.

  `MyApp.Visits` is your storage. `put/1` gets a visit again after a restart, so it must replace the one
  with the same `id`, unless that has a later `left_at`.
  """

  use GenServer
  require Logger
  alias MyApp.Visits

  @spec start_link(term()) :: GenServer.on_start()
  def start_link(_options), do: GenServer.start_link(__MODULE__, nil, name: __MODULE__)

  @impl true
  def init(nil) do
    :ok = Fjord.subscribe_all(after: Visits.cursor() || :start, wait: false)
    {:ok, nil}
  end

  @impl true
  def handle_info({:fjord, type, details}, nil) do
    store(type, details)
    {:noreply, nil}
  end

  defp store(:peer_report, %{room_id: room_id, report: report}) do
    visit = Map.take(report, [:id, :peer_id, :identity, :attributes, :joined_at, :left_at])
    Visits.put(Map.merge(visit, %{room_id: room_id, room_name: report[:room_name] || room_id}))
  end

  # All events before this cursor have been stored.
  defp store(:cursor, %{cursor: cursor}), do: Visits.put_cursor(cursor)
  defp store(:gap, %{until: time}), do: Logger.error("Visits up to #{time} may be missing")
  defp store(_type, _details), do: :ok
end
