defmodule Fjord.Events do
  @moduledoc false
  # Reads the event log once for all subscribers of this node. A live subscription on one Fjord node
  # signals when to read, so losing it delays events and loses none.

  use GenServer
  require Logger
  alias Fjord.{Client, Feed, Log, Room, Schema, Telemetry}

  @poll_interval 1_000
  # Each read asks all nodes, so a burst of notifications shares one.
  @read_delay 5
  # A notification can arrive just before its node has logged it.
  @second_read_delay 100
  # The events of a takeover have reasons and times, so they should arrive before any are inferred.
  @verify_delay 2_000
  @concurrent_snapshots 16

  @spec start_link(term()) :: GenServer.on_start()
  def start_link(_options), do: GenServer.start_link(__MODULE__, nil, name: __MODULE__)

  @spec subscribe(String.t(), pos_integer() | :no_wait) :: :ok | {:error, Fjord.reason()}
  def subscribe(id, :no_wait) do
    # The link comes first, so that the caller notices if its request is lost in a crash.
    server = Process.whereis(__MODULE__) || exit(:noproc)
    Process.link(server)
    GenServer.cast(server, {:subscribe, id, self()})
  end

  def subscribe(id, timeout) do
    GenServer.call(__MODULE__, {:subscribe, id}, timeout)
  catch
    :exit, {:timeout, _call} ->
      GenServer.cast(__MODULE__, {:unsubscribe, id, self()})
      {:error, if(Fjord.Nodes.all() == [], do: :no_nodes, else: :unreachable)}
  end

  @spec unsubscribe(String.t()) :: :ok
  def unsubscribe(id), do: GenServer.call(__MODULE__, {:unsubscribe, id}, :infinity)

  @doc "Returns when subscribers have been sent the next page of the log."
  @spec flush() :: :ok
  def flush, do: GenServer.call(__MODULE__, :flush, :infinity)

  @impl true
  def init(nil) do
    Process.flag(:trap_exit, true)
    :net_kernel.monitor_nodes(true, node_type: :all)

    {:ok,
     %{
       # room id => %{feed:, subscribers:, waiting: callers of subscribe, request: of the snapshot}
       rooms: %{},
       # subscriber => its room ids
       subscribed: %{},
       # Rooms that need a snapshot, and rooms that have one to compare.
       to_load: [],
       to_compare: [],
       log: %Log{},
       live: nil,
       signaled: false,
       timers: %{}
     }}
  end

  @impl true
  def handle_call({:subscribe, id}, {pid, _tag} = from, state) do
    state = add(state, id, pid)

    if state.rooms[id].feed.room do
      {:reply, :ok, state}
    else
      {:noreply, update_in(state.rooms[id].waiting, &[from | &1])}
    end
  end

  def handle_call({:unsubscribe, id}, {pid, _tag}, state),
    do: {:reply, :ok, remove(state, id, pid)}

  def handle_call(:flush, _from, state),
    do: {:reply, :ok, if(state.rooms == %{}, do: state, else: read(state))}

  @impl true
  def handle_cast({:subscribe, id, pid}, state), do: {:noreply, add(state, id, pid)}
  def handle_cast({:unsubscribe, id, pid}, state), do: {:noreply, remove(state, id, pid)}

  @impl true
  def handle_info({:fjord, type, %{room_id: id} = details}, state) do
    cond do
      state.rooms[id] == nil ->
        {:noreply, state}

      Log.lacks?(state.log, details.node) ->
        {:noreply, advance(state, id, &Feed.event(&1, {type, Schema.event(type, details)}))}

      true ->
        {:noreply, schedule(%{state | signaled: true}, :read, @read_delay)}
    end
  end

  def handle_info({:timer, job, delay}, state) do
    state = %{state | timers: Map.delete(state.timers, {job, delay})}

    cond do
      state.rooms == %{} -> {:noreply, idle(state)}
      job == :read -> {:noreply, state |> go_live() |> read() |> schedule(:read, @poll_interval)}
      job == :verify -> {:noreply, schedule(%{state | to_load: Map.keys(state.rooms)}, :read, 0)}
    end
  end

  def handle_info({:snapshot, id, request, result}, state) do
    {:noreply,
     if(state.rooms[id][:request] == request, do: loaded(state, id, result), else: state)}
  end

  def handle_info({:compare, id}, state),
    do: {:noreply, %{state | to_compare: [id | state.to_compare]}}

  def handle_info({:DOWN, _ref, :process, pid, _reason}, %{live: pid} = state),
    do: {:noreply, %{state | live: nil} |> schedule(:read, @read_delay) |> verify()}

  def handle_info({change, _node, _info}, state) when change in [:nodeup, :nodedown],
    do: {:noreply, verify(state)}

  def handle_info({:EXIT, pid, _reason}, state) when is_map_key(state.subscribed, pid),
    do: {:noreply, Enum.reduce(state.subscribed[pid], state, &remove(&2, &1, pid))}

  def handle_info(_other, state), do: {:noreply, state}

  defp add(state, id, pid) do
    Process.link(pid)
    state = update_in(state.subscribed[pid], &MapSet.put(&1 || MapSet.new(), id))
    state = if state.rooms[id], do: state, else: open(state, id)
    if room = state.rooms[id].feed.room, do: send(pid, {:fjord, :room_state, room})
    update_in(state.rooms[id].subscribers, &MapSet.put(&1, pid))
  end

  defp open(state, id) do
    state =
      put_in(state.rooms[id], %{
        feed: %Feed{},
        subscribers: MapSet.new(),
        waiting: [],
        request: nil
      })

    schedule(%{state | to_load: [id | state.to_load]}, :read, 0)
  end

  defp remove(state, id, pid)
       when is_map_key(state.rooms, id) and is_map_key(state.subscribed, pid) do
    state = update_in(state.subscribed[pid], &MapSet.delete(&1, id))
    state = update_in(state.rooms[id].subscribers, &MapSet.delete(&1, pid))

    state =
      if Enum.empty?(state.rooms[id].subscribers),
        do: elem(pop_in(state.rooms[id]), 1),
        else: state

    if Enum.empty?(state.subscribed[pid]) do
      Process.unlink(pid)
      elem(pop_in(state.subscribed[pid]), 1)
    else
      state
    end
  end

  defp remove(state, _id, _pid), do: state

  defp schedule(state, job, delay) do
    start = fn -> Process.send_after(self(), {:timer, job, delay}, delay) end
    %{state | timers: Map.put_new_lazy(state.timers, {job, delay}, start)}
  end

  defp verify(state), do: schedule(state, :verify, @verify_delay)

  defp go_live(state), do: %{state | live: state.live || Client.subscribe_live()}

  # The next subscriber begins at the end of the log.
  defp idle(state), do: %{state | log: %Log{}, to_load: [], to_compare: []}

  defp read(state) do
    case Log.read(state.log) do
      {:ok, page, log} ->
        state = if log.missing == state.log.missing, do: state, else: verify(state)
        state = if page.evicted_until, do: report_gap(state), else: state

        state =
          Enum.reduce(page.events, %{state | log: log}, fn {_type, details} = event, state ->
            advance(state, details.room_id, &Feed.event(&1, event))
          end)

        if page.more, do: schedule(state, :read, 0), else: caught_up(state)

      {:error, reason} ->
        Logger.warning("Cannot read Fjord's events, retrying: #{inspect(reason)}")
        state
    end
  end

  defp report_gap(state) do
    Logger.warning("Fjord has removed events before this node read them; see FJ_EVENT_LOG_SIZE")

    Enum.reduce(Map.keys(state.rooms), verify(state), fn id, state ->
      advance(state, id, &Feed.event(&1, {:gap, %{room_id: id}}))
    end)
  end

  defp caught_up(state) do
    state =
      Enum.reduce(state.to_compare, state, fn id, state ->
        advance(state, id, &Feed.caught_up/1)
      end)

    state = if state.signaled, do: schedule(state, :read, @second_read_delay), else: state
    request_snapshots(%{state | to_compare: [], signaled: false})
  end

  # This follows a read to the end of the log, so that no old event is applied to a new snapshot.
  defp request_snapshots(%{to_load: []} = state), do: state

  defp request_snapshots(state) do
    {parent, request} = {self(), make_ref()}

    rooms =
      for {id, room} <- Map.take(state.rooms, state.to_load),
          into: %{},
          do: {id, %{room | feed: Feed.requested(room.feed), request: request}}

    ids = Map.keys(rooms)
    load = &send(parent, {:snapshot, &1, request, Client.call_internal(:get_room, [&1])})
    options = [max_concurrency: @concurrent_snapshots, ordered: false, timeout: :infinity]
    spawn_link(fn -> ids |> Task.async_stream(load, options) |> Stream.run() end)
    %{state | rooms: Map.merge(state.rooms, rooms), to_load: []}
  end

  defp loaded(state, id, {:error, :room_not_found}), do: loaded(state, id, {:ok, nil})
  defp loaded(state, id, {:error, _reason}), do: %{state | to_load: [id | state.to_load]}

  defp loaded(state, id, {:ok, room}) do
    state = advance(state, id, &Feed.loaded(&1, Room.new(id, room)))
    Enum.each(state.rooms[id].waiting, &GenServer.reply(&1, :ok))
    # A room is gone before a surviving node has logged its crash.
    ended = room == nil and state.rooms[id].feed.room.exists
    Process.send_after(self(), {:compare, id}, if(ended, do: @verify_delay, else: 0))
    put_in(state.rooms[id].waiting, [])
  end

  defp advance(state, id, step) when is_map_key(state.rooms, id) do
    %{feed: feed, subscribers: subscribers} = state.rooms[id]
    {events, feed} = step.(feed)

    for {type, details} <- events do
      details =
        if type == :room_state,
          do: details,
          else: Log.stamp(details)

      Enum.each(subscribers, &send(&1, {:fjord, type, details}))

      Telemetry.emit([:event], %{subscribers: MapSet.size(subscribers)}, %{
        type: type,
        room_id: id
      })
    end

    put_in(state.rooms[id].feed, feed)
  end

  defp advance(state, _id, _step), do: state
end
