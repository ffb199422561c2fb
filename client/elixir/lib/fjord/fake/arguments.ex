defmodule Fjord.Fake.Arguments do
  @moduledoc false
  # Validates the arguments of a call by the schemas of the server's operations.

  alias Fjord.{Input, Schema}
  alias Fjord.Fake.JSON

  # The server reads the options of these with its own code, which differs from the schemas in details.
  @not_derived [:create_room, :add_peer, :delete_peer]
  @id_rule "a string of letters, digits, hyphens and underscores"

  @doc """
  Returns the ids as strings, and the options with keys in snake case, without those that are nil.
  Further arguments stay as they are.
  """
  @spec read(atom(), list()) :: Fjord.result(list())
  def read(function, args) do
    case List.keyfind(Schema.operations(), function, 0) do
      nil ->
        {:ok, args}

      {_function, names, _options, _method, _path, _summary} ->
        {ids, rest} = Enum.split(args, length(names))
        ids = Enum.zip_with(ids, names, &id(function, &1, &2))
        {:ok, ids ++ List.update_at(rest, 0, &options(function, &1))}
    end
  catch
    {:error, _reason} = error -> error
  end

  defp id(:delete_room, %{id: _, room_id: _}, key),
    do: invalid(key, "a room or its id, not a peer")

  defp id(function, "", _key) when function in [:get_room, :delete_room | @not_derived], do: ""

  defp id(_function, given, key) do
    case Input.id(given, key) do
      {:ok, id} -> id
      error -> throw(error)
    end
  end

  defp options(function, given) do
    by_type = Schema.options(function)
    schemas = by_type[nil] || variant(by_type, given)
    pairs = pairs(given, :options)

    # REST has some options of peers and components in an object of their own.
    nested = if function in [:add_peer, :add_component], do: Input.get(pairs, :options)
    outer = if nested, do: Enum.reject(pairs, &(Input.key(&1) == "options")), else: pairs
    object(outer ++ pairs(nested || [], :options), [], {function, schemas})
  end

  defp variant(by_type, given) do
    schema = %{type: :string, enum: Map.keys(by_type)}
    type = scalar(Input.get(pairs(given, :options), :type), :type, schema)
    [{[:type], schema} | by_type[type]]
  end

  defp pairs(%{} = map, _key) do
    pairs = Map.to_list(map)

    case pairs -- Enum.uniq_by(pairs, &(Input.key(&1) || &1)) do
      [] -> pairs
      [pair | _] -> invalid(String.to_atom(Input.key(pair)), "given only once")
    end
  end

  defp pairs(list, key) do
    if is_list(list) and Enum.all?(list, &match?({_, _}, &1)),
      do: list,
      else: invalid(key, "a map or a keyword list")
  end

  defp fields(parent, {_function, schemas}) do
    for {path, schema} <- schemas,
        {^parent, [key]} <- [Enum.split(path, -1)],
        into: %{},
        do: {Atom.to_string(key), {key, schema}}
  end

  defp object(pairs, parent, context) do
    fields = fields(parent, context)

    object =
      for {name, given} = pair <- Enum.uniq_by(pairs, &Input.key/1),
          {key, schema} = fields[Input.key(pair)] || unknown(name),
          given != nil,
          into: %{},
          do: {key, value(given, parent ++ [key], schema, context)}

    for {_name, {key, %{required: true}}} <- fields,
        not is_map_key(object, key),
        do: invalid(key, "given")

    object
  end

  defp value(given, path, schema, {function, _schemas} = context) do
    key = List.last(path)

    cond do
      fields(path, context) != %{} -> object(pairs(given, key), path, context)
      function in @not_derived -> scalar(not_derived(given, key, schema), key, schema)
      true -> scalar(given, key, schema)
    end
  end

  defp not_derived(text, _key, %{type: :boolean}) when text in ["true", "false"],
    do: text == "true"

  defp not_derived(number, key, _schema) when is_integer(number) and key in [:region, :reason],
    do: invalid(key, "a string")

  defp not_derived(flag, :region, _schema) when is_boolean(flag), do: to_string(flag)
  defp not_derived(given, _key, _schema), do: given

  defp scalar(list, key, %{type: :array} = schema) when is_list(list),
    do: Enum.map(list, &scalar(&1, key, schema.items))

  defp scalar([], _key, %{type: :object}), do: %{}

  defp scalar(given, key, %{enum: values}) do
    text = if is_atom(given) or is_binary(given) or is_integer(given), do: to_string(given)

    Enum.find(values, &(to_string(&1) == text)) ||
      invalid(key, "one of #{Enum.join(values, ", ")}")
  end

  defp scalar(number, key, %{type: :string} = schema) when is_integer(number),
    do: scalar(Integer.to_string(number), key, schema)

  defp scalar(given, key, schema) do
    case JSON.convert(given) do
      {:ok, value} ->
        expected =
          type_violation(value, schema.type) ||
            Enum.find_value(schema, &violation(value, key, &1))

        if expected, do: invalid(key, expected), else: value

      :error ->
        invalid(
          key,
          "made of plain maps with atom or string keys, lists, UTF-8 strings, numbers, atoms and dates"
        )
    end
  end

  defp type_violation(value, :string) when not is_binary(value), do: "a string"
  defp type_violation(value, :boolean) when not is_boolean(value), do: "true or false"
  defp type_violation(value, :integer) when not is_integer(value), do: "an integer"
  defp type_violation(value, :number) when not is_number(value), do: "a number"
  defp type_violation(value, :object) when not is_map(value), do: "a map or a keyword list"
  defp type_violation(_value, :array), do: "a list"
  defp type_violation(_value, _type), do: nil

  defp violation(n, _key, {:minimum, limit}) when n < limit, do: "at least #{limit}"
  defp violation(n, _key, {:maximum, limit}) when n > limit, do: "at most #{limit}"

  defp violation(text, _key, {:min_length, limit}) when byte_size(text) < limit,
    do: "a string that is not empty"

  defp violation(text, _key, {:max_length, limit}) when byte_size(text) > limit,
    do: "a string of at most #{limit} bytes"

  defp violation(text, key, {:pattern, pattern}) do
    unless text =~ Regex.compile!(pattern, [:dollar_endonly]),
      do: if(key == :room_id, do: @id_rule, else: "a string that matches #{pattern}")
  end

  defp violation(text, _key, {:format, :uri}),
    do: unless(text =~ ~r"\A[a-z][a-z0-9+.-]*://."i, do: "a URL with a scheme")

  # The schemas state the following rules only in words.
  defp violation(text, :identity, {:type, _}) do
    if String.trim(text) == "" or text =~ ~r/\p{Cc}/u,
      do: "a non-empty string without control characters"
  end

  defp violation(value, key, {:type, _}) do
    limit = Schema.default(:limits)[key]
    if limit && JSON.size(value) > limit, do: "at most #{limit} bytes of JSON"
  end

  defp violation(_value, _key, _rule), do: nil

  @spec unknown(term()) :: no_return()
  defp unknown(key),
    do:
      throw(
        {:error, {:unknown_key, if(is_atom(key) or is_binary(key), do: key, else: inspect(key))}}
      )

  @spec invalid(atom(), String.t()) :: no_return()
  defp invalid(key, expected), do: throw({:error, {:invalid, key, "must be " <> expected}})
end
