defmodule Fjord.Fake.JSON do
  @moduledoc false
  # What a server makes of metadata, attributes and messages, which it stores as JSON.

  @doc "Returns a term as it is after encoding and decoding."
  @spec convert(term()) :: {:ok, term()} | :error
  def convert(term) do
    {:ok, value(term)}
  catch
    :not_json -> :error
  end

  defp value(%module{} = time) when module in [Date, Time, DateTime, NaiveDateTime],
    do: module.to_iso8601(time)

  defp value(%{} = map) when not is_struct(map), do: object(Map.to_list(map))

  defp value(list) when length(list) >= 0 do
    if list != [] and Enum.all?(list, &match?({_, _}, &1)),
      do: object(list),
      else: Enum.map(list, &value/1)
  end

  defp value(term) when is_number(term) or term in [nil, true, false], do: term
  defp value(term), do: text(term)

  # The first value of a repeated key counts.
  defp object(pairs), do: Map.new(Enum.reverse(pairs), fn {k, v} -> {text(k), value(v)} end)

  defp text(atom) when is_atom(atom), do: Atom.to_string(atom)

  defp text(text),
    do: if(is_binary(text) and String.valid?(text), do: text, else: throw(:not_json))

  @doc "Returns the bytes of a converted term as compact JSON, without those of escapes."
  @spec size(term()) :: pos_integer()
  def size(text) when is_binary(text), do: byte_size(text) + 2
  def size({key, value}), do: size(key) + 1 + size(value)

  def size(all) when is_map(all) or is_list(all),
    do: max(Enum.reduce(all, 1, &(&2 + size(&1) + 1)), 2)

  def size(nil), do: 4
  def size(other), do: byte_size(to_string(other))
end
