defmodule Fjord.Fake.Peer do
  @moduledoc false
  # The rules of a peer in Fjord.Fake. The package's model test compares them with a server's.

  alias Fjord.Schema

  # `shown` is the peer of `get_room`, and `granted` has the permissions that were set.
  defstruct [
    :shown,
    :sample_rate,
    :given_metadata,
    :connection,
    granted: %{},
    promoted: false
  ]

  @type t :: %__MODULE__{
          shown: map(),
          sample_rate: pos_integer() | nil,
          connection: {String.t(), DateTime.t()} | nil,
          granted: map(),
          given_metadata: term(),
          promoted: boolean()
        }
  @type event :: {atom(), map()}

  @publishing [:publish_audio, :publish_video, :publish_screen]

  @spec new(String.t(), map()) :: Fjord.result(t())
  def new(id, options) do
    given = Map.take(options, [:type, :identity, :metadata, :hidden, :subscribe_mode])
    shown = Schema.default(:peer) |> Map.merge(given) |> Map.put(:id, id)
    manual = if shown.subscribe_mode == :manual, do: %{peers: [], tracks: [], except_tracks: []}
    rate = if shown.type == :agent, do: options[:output][:audio_sample_rate] || 16_000

    peer =
      %__MODULE__{
        shown: %{shown | subscriptions: manual},
        sample_rate: rate,
        given_metadata: shown.metadata
      }
      |> merge_attributes(options[:attributes])
      |> permit(options[:permissions])

    cond do
      not shown.hidden ->
        {:ok, peer}

      publishes?(peer.granted) ->
        {:error, {:invalid, :hidden, "must be false for a peer that may publish"}}

      true ->
        {:ok, permit(peer, publishing(false))}
    end
  end

  @doc "Applies an `add_peer` with the identity of a known peer."
  @spec add_again(t(), t()) :: Fjord.result(t())
  def add_again(%{promoted: true} = known, %{shown: %{hidden: true}} = new),
    do:
      add_again(known, %{show(new, hidden: false) | granted: Map.drop(new.granted, @publishing)})

  def add_again(known, new) do
    fixed = &{&1.sample_rate, Map.take(&1.shown, [:type, :hidden, :subscribe_mode])}
    attributes = with none when none == %{} <- new.shown.attributes, do: known.shown.attributes

    if fixed.(known) == fixed.(new),
      do: {:ok, known |> show(attributes: attributes) |> permit(new.granted)},
      else: {:error, :identity_taken}
  end

  @doc "Returns the peer after each step of an `update_peer`, and the error that has ended it, if any."
  @spec update(t(), map()) :: {[t()], Fjord.reason() | nil}
  def update(peer, options) do
    named = peer |> show(Map.take(options, [:identity])) |> merge_attributes(options[:attributes])
    shown = if options[:hidden] == false, do: promote(named), else: named

    if shown.shown.hidden and publishes?(options[:permissions] || %{}),
      do: {[named], {:refused, "Peer #{peer.shown.id} is a hidden viewer, which cannot publish"}},
      else: {[named, shown, permit(shown, options[:permissions])], nil}
  end

  @spec promote(t()) :: t()
  def promote(%{shown: %{hidden: false}} = peer), do: peer
  def promote(peer), do: permit(%{show(peer, hidden: false) | promoted: true}, publishing(true))

  @spec connect(t(), term()) :: t()
  def connect(peer, metadata) do
    connection = peer.connection || {Fjord.Creation.uuid(), DateTime.utc_now()}
    metadata = with nil <- metadata, do: peer.given_metadata
    %{show(peer, status: :connected, metadata: metadata) | connection: connection}
  end

  @spec disconnect(t(), atom()) :: {[event()], t()}
  def disconnect(%{connection: nil} = peer, _reason), do: {[], peer}

  def disconnect(peer, reason) do
    {report(peer, reason) ++ [event(:peer_disconnected, peer, reason: reason)],
     %{show(peer, status: :disconnected) | connection: nil}}
  end

  @spec report(t(), atom()) :: [event()]
  def report(%{connection: nil}, _reason), do: []

  def report(%{connection: {id, joined_at}} = peer, reason) do
    {type, details} = event(:peer_report, peer)

    times = %{
      id: id,
      node: "#{Fjord.Fake}",
      joined_at: joined_at,
      left_at: DateTime.utc_now(),
      reason: reason
    }

    [
      {type,
       Map.put(
         details,
         :report,
         Schema.default(:report) |> Map.merge(details) |> Map.merge(times)
       )}
    ]
  end

  @doc "Returns the events of a change that neither adds, disconnects nor deletes the peer."
  @spec changes(t(), t()) :: [event()]
  def changes(%{shown: from}, %{shown: to} = peer) do
    changed? = &(Map.take(from, &1) != Map.take(to, &1))
    # A server also reports that a new connection has no metadata.
    metadata? = changed?.([:metadata]) or (changed?.([:status]) and to.metadata == nil)
    updated = &event(:peer_metadata_updated, peer, permissions: &1)

    for {true, event} <- [
          {changed?.([:status]), event(:peer_connected, peer)},
          {metadata? or changed?.([:identity, :attributes, :hidden]), updated.(nil)},
          {changed?.([:permissions]), updated.(to.permissions)}
        ],
        do: event
  end

  @doc "Returns an event about the peer. As on a server, an empty field is nil."
  @spec event(atom(), t(), keyword()) :: event()
  def event(type, %{shown: shown}, more \\ []) do
    all = %{
      peer_id: shown.id,
      peer_type: shown.type,
      identity: shown.identity,
      attributes: if(shown.attributes != %{}, do: shown.attributes),
      metadata: shown.metadata,
      hidden: shown.hidden || nil
    }

    {type, Enum.into(more, Map.take(all, Map.keys(Schema.event(type, %{}))))}
  end

  defp show(peer, fields), do: %{peer | shown: Enum.into(fields, peer.shown)}

  defp merge_attributes(peer, changes) do
    merged = Map.merge(peer.shown.attributes, changes || %{})
    show(peer, attributes: Map.reject(merged, &(elem(&1, 1) == nil)))
  end

  defp permit(peer, changes) do
    granted = Map.merge(peer.granted, changes || %{})
    permissions = Map.merge(Schema.default(:peer).permissions, granted)
    screen = Map.get(granted, :publish_screen, permissions.publish_video)
    %{show(peer, permissions: %{permissions | publish_screen: screen}) | granted: granted}
  end

  defp publishing(allowed), do: Map.new(@publishing, &{&1, allowed})
  defp publishes?(permissions), do: Enum.any?(@publishing, &permissions[&1])
end
