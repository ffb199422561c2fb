defmodule Fjord do
  @moduledoc """
  Rooms, peers and events of the Fjord nodes in your cluster.

  Add `{Fjord, nodes: [:"fjord@10.0.0.1"]}` to your supervision tree, and then:

      {:ok, room} = Fjord.create_room(max_peers: 10)
      :ok = Fjord.subscribe(room)
      {:ok, %{token: token}} = Fjord.add_peer(room, identity: user.id)

  Each function calls the nearest node that is ready, and fails over to another. A retry never creates
  a room or a peer twice. An operation that cannot be repeated safely returns
  `{:error, :unknown_outcome}` if its node fails during the call.

  Options and results have the fields of the REST API in snake case. `docs/reference/elixir-api.md`
  in Fjord's repository lists them, and all errors.
  """

  alias Fjord.{Client, Creation, Schema}

  @typedoc "An id, or a map that contains it, such as a room, a peer or the details of an event."
  @type id :: String.t() | integer() | atom() | map()
  @type options :: keyword() | map()
  @type reason ::
          atom() | {:invalid, atom(), String.t()} | {:unknown_key, term()} | {atom(), String.t()}
  @type result(value) :: {:ok, value} | {:error, reason()}
  @type room :: %{
          :id => String.t(),
          :config => map(),
          :peers => [map()],
          :components => [map()],
          optional(atom()) => term()
        }
  @type new_peer :: %{
          :id => String.t(),
          :room_id => String.t(),
          :token => String.t(),
          :peer_websocket_url => String.t(),
          :url => String.t(),
          optional(atom()) => term()
        }
  @type start_option ::
          {:nodes, [node() | String.t()] | String.t()}
          | {:timeout, pos_integer()}
          | {:fake, boolean()}

  @doc """
  Returns the child for your supervision tree. It starts even if no Fjord node is running.

    * `:nodes` - Fjord nodes to connect to, as a list or as a string with commas or spaces. The child
      also finds every Fjord node that is connected, hidden ones too, and the rest of its cluster.
    * `:timeout` - milliseconds for a call with all its retries. The default is 15,000.
    * `:fake` - uses `Fjord.Fake` instead of nodes.
  """
  @spec child_spec([start_option()]) :: Supervisor.child_spec()
  def child_spec(options),
    do: %{id: Fjord, start: {Fjord, :start_link, [options]}, type: :supervisor}

  @doc "Starts the processes of `child_spec/1`."
  @spec start_link([start_option()]) :: Supervisor.on_start()
  def start_link(options \\ []) do
    options = Keyword.validate!(options, nodes: [], timeout: 15_000, fake: false)
    fake = if options[:fake], do: [Fjord.Fake], else: []
    children = fake ++ [{Fjord.Nodes, options}, Fjord.Events]
    Supervisor.start_link(children, strategy: :rest_for_one, name: Fjord.Supervisor)
  end

  @doc "Returns the Fjord nodes that respond, the preferred one first."
  @spec nodes() :: [node()]
  def nodes, do: Keyword.keys(Fjord.Nodes.all())

  @doc """
  Sends the events of a room to the calling process. The room need not exist yet.

  The first message is `{:fjord, :room_state, %Fjord.Room{}}` with the current participants. Each
  later one is `{:fjord, type, details}`. Pass them all to `Fjord.Room.apply/3` to keep the state.

  The subscription continues through restarts of Fjord nodes, and ends with the process. As with
  `Registry`, the process is linked to the package, so it never continues without its subscription.

  The call waits for the first message, and fails if the room's state cannot be read in time. With
  `wait: false` it returns at once, and that message arrives when Fjord responds. Use this in a LiveView.
  """
  @spec subscribe(id(), [{:wait, boolean()}]) :: :ok | {:error, reason()}
  def subscribe(room, options \\ []) do
    options = Keyword.validate!(options, wait: true)

    with {:ok, id} <- Fjord.Input.id(room, :room_id) do
      if options[:wait], do: Fjord.Events.subscribe(id), else: Fjord.Events.subscribe_async(id)
    end
  end

  @doc "Ends the calling process's subscription to a room."
  @spec unsubscribe(id()) :: :ok | {:error, reason()}
  def unsubscribe(room) do
    with {:ok, id} <- Fjord.Input.id(room, :room_id), do: Fjord.Events.unsubscribe(id)
  end

  # These concern one node, so the caller names it.
  of_one_node = ~w(drain undrain get_log_level set_log_level get_ports healthcheck)a

  repeatable_posts =
    ~w(cordon_node create_invitation create_stream_key refresh_token retry_webhooks
    sign_hls_url sign_local_recording_url sign_recording_url subscribe_peer subscribe_to
    subscribe_tracks unsubscribe_peer unsubscribe_tracks)a

  for {name, ids, option_names, method, path, summary} <- Schema.operations() do
    ids = if name in of_one_node, do: [:node | ids], else: ids
    id_vars = Enum.map(ids, &Macro.var(&1, nil))
    options = if option_names == [], do: [], else: [Macro.var(:options, nil)]
    args = id_vars ++ options
    defaults = for var <- options, do: {:\\, [], [var, []]}
    types = for(_ <- ids, do: quote(do: id())) ++ for(_ <- options, do: quote(do: options()))

    value =
      case name do
        name when name in [:create_room, :get_room] -> quote(do: room())
        :add_peer -> quote(do: new_peer())
        :list_rooms -> quote(do: [room()])
        name when name in [:get_recordings, :get_node_rooms] -> quote(do: list())
        _ -> quote(do: map())
      end

    body =
      cond do
        name in [:create_room, :add_peer] ->
          quote(do: Creation.unquote(name)(unquote_splicing(args)))

        name in of_one_node ->
          quote(do: Client.call_node(unquote(hd(args)), unquote(name), unquote(tl(args))))

        method == :delete ->
          quote(do: Client.delete(unquote(name), unquote(args), unquote(ids)))

        method == :post and name not in repeatable_posts ->
          quote(do: Client.call_once(unquote(name), unquote(args)))

        true ->
          quote(do: Client.call(unquote(name), unquote(args)))
      end

    @doc """
    #{summary}. In REST, this is `#{String.upcase("#{method}")} #{path}`.

    #{Schema.describe(name)}
    """
    @spec unquote(name)(unquote_splicing(types)) :: result(unquote(value))
    def unquote(name)(unquote_splicing(id_vars ++ defaults)), do: unquote(body)
  end
end
