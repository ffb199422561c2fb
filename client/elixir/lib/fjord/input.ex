defmodule Fjord.Input do
  @moduledoc false
  # Reads the few arguments that the package needs itself, by the server's rules.

  @spec id(term(), atom()) :: {:ok, String.t()} | {:error, Fjord.reason()}
  def id(id, _key) when is_binary(id) and byte_size(id) in 1..4096, do: {:ok, id}
  def id(id, _key) when is_integer(id), do: {:ok, Integer.to_string(id)}

  def id(id, _key) when is_atom(id) and id not in [nil, true, false],
    do: {:ok, Atom.to_string(id)}

  def id(%{} = map, key), do: id(get(map, key) || get(map, :id), key)
  def id(_other, key), do: {:error, {:invalid, key, "must be a string of 1 to 4096 bytes"}}

  @doc "Returns an option under any spelling of its key, or nil."
  @spec get(term(), atom()) :: term()
  def get(%{} = options, key), do: get(Map.to_list(options), key)

  def get(options, key) when is_list(options) do
    with {_name, value} <- Enum.find(options, &named?(&1, key)), do: value
  end

  def get(_other, _key), do: nil

  @doc "Sets an option. It leaves invalid options as they are, for the server to refuse."
  @spec put(term(), atom(), term()) :: term()
  def put(%{} = options, key, value),
    do: options |> Map.reject(&named?(&1, key)) |> Map.put(key, value)

  def put(options, key, value) when is_list(options), do: [{key, value} | options]
  def put(other, _key, _value), do: other

  @doc "Removes the package's own option for a call's timeout, and returns its value or the default."
  @spec pop_timeout(term(), atom()) :: {:ok, pos_integer(), term()} | {:error, Fjord.reason()}
  def pop_timeout(options, key) do
    {timeout, rest} =
      cond do
        is_map(options) ->
          Map.pop(options, key)

        is_list(options) ->
          {get(Enum.filter(options, &match?({^key, _}, &1)), key),
           Enum.reject(options, &match?({^key, _}, &1))}

        true ->
          {nil, options}
      end

    cond do
      timeout == nil -> {:ok, Fjord.Nodes.timeout(), rest}
      timeout in 1..4_294_967_295 -> {:ok, timeout, rest}
      true -> {:error, {:invalid, key, "must be a positive number of milliseconds"}}
    end
  end

  @doc "Refuses the options of an operation that has none."
  @spec no_options(term()) :: :ok | {:error, Fjord.reason()}
  def no_options(%{} = options), do: no_options(Map.to_list(options))
  def no_options([]), do: :ok
  def no_options([{key, _value} | _]), do: {:error, {:unknown_key, key}}
  def no_options(_other), do: {:error, {:invalid, :options, "must be a map or a keyword list"}}

  @doc "Returns the key of an option in snake case, or nil."
  @spec key(term()) :: String.t() | nil
  def key({name, _value}) when is_atom(name) or is_binary(name),
    do: Macro.underscore(to_string(name))

  def key(_other), do: nil

  defp named?(option, key), do: key(option) == Atom.to_string(key)
end
