defmodule Fjord.Schema do
  @moduledoc false
  # The server's operations, options, events and defaults, as `make generate` has written them.

  @type operation :: {atom(), [atom()], [atom()], atom(), charlist(), charlist()}
  @typedoc "The keys that lead to an option, and its JSON schema."
  @type option :: {[atom()], map()}

  [operations, entries] =
    for name <- ~w(operations schemas) do
      @external_resource path = Path.expand("../../priv/#{name}.term", __DIR__)
      {:ok, terms} = :file.consult(path)
      terms
    end

  @operations operations
  @options for {:option, function, type, path, schema} <- entries,
               do: {function, type, path, schema}
  @events for {:event, type, fields} <- entries, into: %{}, do: {type, fields}
  @defaults for {:default, name, value} <- entries, into: %{}, do: {name, value}

  @spec operations() :: [operation()]
  def operations, do: @operations

  @doc "Returns the options of a function by the type of component, which is nil for the others."
  @spec options(atom()) :: %{atom() => [option()]}
  def options(function) do
    for({^function, type, path, schema} <- @options, do: {type, {path, schema}})
    |> Enum.group_by(&elem(&1, 0), &elem(&1, 1))
  end

  @doc "Adds the fields that an event lacks, as nil."
  @spec event(atom(), map()) :: map()
  def event(type, details), do: Map.merge(Map.get(@events, type, %{}), details)

  @doc "Returns a room, a peer or a report for which nothing was set, or the most bytes of JSON options."
  @spec default(:room | :peer | :report | :limits) :: map()
  def default(name), do: Map.fetch!(@defaults, name)

  @doc "Describes the options of a function in Markdown."
  @spec describe(atom()) :: String.t()
  def describe(function) do
    Enum.map_join(options(function), "\n\n", fn {type, options} ->
      heading = if type, do: "## Options with `type: #{inspect(type)}`", else: "## Options"
      heading <> "\n\n" <> Enum.map_join(options, "\n", &item/1)
    end)
  end

  defp item({path, schema}) do
    facts = [
      if(schema[:enum], do: Enum.map_join(schema.enum, ", ", &"`#{inspect(&1)}`")) ||
        %{nil: "any", object: "map", array: "list"}[schema.type] || schema.type,
      schema[:minimum] && "at least #{schema.minimum}",
      schema[:maximum] && "at most #{schema.maximum}",
      schema[:required] && "required"
    ]

    String.duplicate("  ", 2 * length(path) - 1) <>
      "* `#{inspect(List.last(path))}` (#{facts |> Enum.filter(& &1) |> Enum.join(", ")})" <>
      if(schema[:doc], do: " - " <> String.replace(schema.doc, "null", "`nil`"), else: "")
  end
end
