defmodule Fjord.Log do
  @moduledoc false
  # A position in the cluster's event log. It is valid on every node and after restarts.

  @page 1_000
  @no_log "the node's release has no event log"
  # Two nodes can log the same event about a third. They do so within seconds, so recent ids suffice.
  @remembered 10_000

  defstruct cursor: "now", missing: [], seen: {%{}, %{}}

  @type t :: %__MODULE__{cursor: String.t(), missing: [map()], seen: {map(), map()}}

  @doc "Returns the next page, whose `events` are `{type, details}`."
  @spec read(t()) :: {:ok, map(), t()} | {:error, Fjord.reason()}
  def read(log) do
    with {:ok, page} <-
           Fjord.Client.call_internal(:get_events, [[after: log.cursor, limit: @page]]) do
      {events, seen} = Enum.flat_map_reduce(page.events, log.seen, &once/2)

      {:ok, %{page | events: events},
       %{log | cursor: page.cursor, missing: page.missing_nodes, seen: seen}}
    end
  end

  defp once(%{id: id} = event, {new, old})
       when not is_map_key(new, id) and not is_map_key(old, id) do
    new = Map.put(new, id, true)
    seen = if map_size(new) < @remembered, do: {new, old}, else: {%{}, new}
    details = Map.put(event.data, :timestamp, event.timestamp)
    {[{event.type, Fjord.Schema.event(event.type, details)}], seen}
  end

  defp once(_repeated_or_unknown, seen), do: {[], seen}

  @doc "Reports whether a node runs Fishjam or an older release, whose events are not in the log."
  @spec lacks?(t(), node()) :: boolean()
  def lacks?(log, node),
    do: Enum.any?(log.missing, &(&1.reason == @no_log and &1.node == "#{node}"))
end
