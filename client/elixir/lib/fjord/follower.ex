defmodule Fjord.Follower do
  @moduledoc false
  # Reads the event log for one subscriber of all rooms. It has a position of its own, so a subscriber
  # that resumes from an old cursor delays no other. As in Fjord.Events, a live subscription only signals
  # when to read.

  use GenServer
  require Logger
  alias Fjord.{Client, Log, Schema}

  @registry Fjord.Followers
  @poll_interval 1_000
  @read_delay 5
  # A notification can arrive just before its node has logged it.
  @second_read_delay 100
  # The log can be larger than the memory of the subscriber's node.
  @max_mailbox 1_000
  # A cursor also has a time. One that is older than the log's retention would report a gap.
  @cursor_interval 60_000

  @doc "Returns the registry's child. Each follower is linked to it, and to its subscriber."
  @spec registry() :: {module(), keyword()}
  def registry, do: {Registry, keys: :unique, name: @registry}

  @doc "Follows the log for the caller. With a timeout, the caller has the first page on return."
  @spec subscribe(String.t() | nil, pos_integer() | :no_wait) :: :ok | {:error, Fjord.reason()}
  def subscribe(cursor, :no_wait), do: start(nil, %Log{cursor: cursor})

  def subscribe(cursor, timeout) do
    with {:ok, page, log} <- Log.read(%Log{cursor: cursor}, timeout), do: start(page, log)
  end

  defp start(page, log) do
    name = {:via, Registry, {@registry, self()}}

    case GenServer.start_link(__MODULE__, {self(), page, log}, name: name) do
      {:ok, _pid} -> :ok
      {:error, {:already_started, _pid}} -> {:error, :already_subscribed}
    end
  end

  @spec unsubscribe() :: :ok
  def unsubscribe do
    for {pid, _value} <- Registry.lookup(@registry, self()) do
      monitor = Process.monitor(pid)
      Process.unlink(pid)
      Process.exit(pid, :shutdown)
      receive do: ({:DOWN, ^monitor, _, _, _} -> :ok)
    end

    :ok
  end

  @doc "Returns when each subscriber has been sent the next page of the log."
  @spec flush() :: :ok
  def flush do
    for pid <- Registry.select(@registry, [{{:_, :"$1", :_}, [], [:"$1"]}]) do
      # The subscription may end meanwhile.
      :gen_server.wait_response(:gen_server.send_request(pid, :flush), :infinity)
    end

    :ok
  end

  @impl true
  def init({subscriber, page, log}) do
    Process.monitor(subscriber)

    state = %{
      subscriber: subscriber,
      log: log,
      live: nil,
      signaled: false,
      gap: nil,
      cursor_due: now(),
      timers: MapSet.new()
    }

    {:ok, schedule(if(page, do: deliver(state, page), else: state), 0)}
  end

  @impl true
  def handle_call(:flush, _from, state), do: {:reply, :ok, read(state)}

  @impl true
  def handle_info({:read, delay}, state) do
    state = %{state | timers: MapSet.delete(state.timers, delay)}

    case Process.info(state.subscriber, :message_queue_len) do
      {_, length} when length < @max_mailbox ->
        {:noreply, state |> go_live() |> read() |> schedule(@poll_interval)}

      _behind ->
        {:noreply, schedule(state, @second_read_delay)}
    end
  end

  def handle_info({:fjord, type, details}, state) do
    if Log.lacks?(state.log, details.node) do
      send(state.subscriber, {:fjord, type, Log.stamp(Schema.event(type, details))})
      {:noreply, state}
    else
      {:noreply, schedule(%{state | signaled: true}, @read_delay)}
    end
  end

  def handle_info({:DOWN, _ref, _, pid, _reason}, %{subscriber: pid} = state),
    do: {:stop, :normal, state}

  def handle_info({:DOWN, _ref, _, pid, _reason}, %{live: pid} = state),
    do: {:noreply, schedule(%{state | live: nil}, @read_delay)}

  def handle_info(_other, state), do: {:noreply, state}

  defp go_live(state), do: %{state | live: state.live || Client.subscribe_live()}

  defp read(state) do
    case Log.read(state.log) do
      {:ok, page, log} ->
        state = deliver(%{state | log: log}, page)

        cond do
          page.more -> schedule(state, 0)
          state.signaled -> schedule(%{state | signaled: false}, @second_read_delay)
          true -> state
        end

      {:error, {:invalid, :after, _text} = reason} ->
        exit(reason)

      {:error, reason} ->
        Logger.warning("Cannot read Fjord's events, retrying: #{inspect(reason)}")
        state
    end
  end

  defp deliver(%{subscriber: pid} = state, page) do
    gap = page.evicted_until
    if gap not in [nil, state.gap], do: send(pid, {:fjord, :gap, %{room_id: nil, until: gap}})
    for {type, details} <- page.events, do: send(pid, {:fjord, type, details})
    state = %{state | gap: gap}

    if page.events != [] or gap != nil or now() >= state.cursor_due do
      send(pid, {:fjord, :cursor, %{cursor: page.cursor}})
      %{state | cursor_due: now() + @cursor_interval}
    else
      state
    end
  end

  defp schedule(state, delay) do
    unless delay in state.timers, do: Process.send_after(self(), {:read, delay}, delay)
    %{state | timers: MapSet.put(state.timers, delay)}
  end

  defp now, do: System.monotonic_time(:millisecond)
end
