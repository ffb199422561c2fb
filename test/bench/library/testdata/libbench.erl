%% The BEAM side of the benchmark of package beam: the server that the Go service
%% is compared with, and the client that loads both.
-module(libbench).
-behaviour(gen_server).
-export([start/0, echo/1, echo_typed/1, echo_terms/1, run/4]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2]).

start() ->
    {ok, _} = gen_server:start({local, shop}, libbench, 0, []),
    {ok, _} = gen_server:start({local, wide}, libbench, 0, []),
    ok.

echo(X) -> X.
echo_typed(X) -> X.
echo_terms(X) -> X.

init(Received) -> {ok, Received}.

handle_call({price, Sku}, _, Received) -> {reply, {ok, byte_size(Sku)}, Received};
handle_call({_, Value}, _, Received) -> {reply, {ok, Value}, Received};
handle_call(received, _, Received) -> {reply, {ok, Received}, 0}.

handle_cast(_, Received) -> {noreply, Received}.

handle_info(Binary, Received) -> {noreply, Received + byte_size(Binary)}.

%% run does Count operations at Node, and checks each result.
run(erpc, Node, _, Count) ->
    repeat(Count, fun() -> hello = erpc:call(Node, libbench, echo, [hello]) end);
run(erpc_paused, Node, Ms, Count) ->
    repeat(Count, fun() -> timer:sleep(Ms), run(erpc, Node, 0, 1) end);
run(call_paused, Node, Ms, Count) ->
    repeat(Count, fun() -> timer:sleep(Ms), price({shop, Node}) end);
run(structs_paused, Node, Length, Count) ->
    Items = value(items, Length),
    repeat(Count, fun() -> timer:sleep(1), {ok, Items} = gen_server:call({shop, Node}, {items, Items}, infinity) end);
run(Function, Node, Length, Count) when Function == echo_typed; Function == echo_terms ->
    Items = value(items, Length),
    repeat(Count, fun() -> Items = erpc:call(Node, libbench, Function, [Items]) end);
run(call, Node, Callers, Count) ->
    Work = fun() -> repeat(Count div Callers, fun() -> price({shop, Node}) end) end,
    Monitors = [spawn_monitor(Work) || _ <- lists:seq(1, Callers)],
    lists:foreach(fun(_) -> receive {'DOWN', _, _, _, Reason} -> normal = Reason end end, Monitors);
run(wide, Node, _, Count) ->
    repeat(Count, fun() -> price({wide, Node}) end);
run(send, Node, Size, Count) ->
    Binary = binary:copy(<<"x">>, Size),
    repeat(Count, fun() -> {shop, Node} ! Binary end),
    Total = Size * Count,
    {ok, Total} = gen_server:call({shop, Node}, received, infinity),
    ok;
run(Kind, Node, Length, Count) ->
    Value = value(Kind, Length),
    repeat(Count, fun() -> {ok, Value} = gen_server:call({shop, Node}, {Kind, Value}, infinity) end).

value(items, N) -> [item(I) || I <- lists:seq(1, N)];
value(orders, N) -> [order(I) || I <- lists:seq(1, N)];
value(numbers, N) -> [I * 37 || I <- lists:seq(1, N)];
value(counts, N) -> maps:from_list([{integer_to_binary(I), I} || I <- lists:seq(1, N)]).

order(I) ->
    Numbers = [{list_to_atom([$n | integer_to_list(K)]), I * K} || K <- lists:seq(1, 8)],
    Texts = [{list_to_atom([$t | integer_to_list(K)]), integer_to_binary(I * K)} || K <- lists:seq(1, 8)],
    Day = #{calendar => 'Elixir.Calendar.ISO', year => 2027, month => 1, day => 1 + I rem 28},
    At = Day#{'__struct__' => 'Elixir.DateTime', hour => 9, minute => I rem 60, second => 0, microsecond => {I, 6},
              time_zone => <<"Etc/UTC">>, zone_abbr => <<"UTC">>, utc_offset => 0, std_offset => 0},
    (maps:from_list(Numbers ++ Texts))#{'__struct__' => 'Elixir.Shop.Order', state => paid, inserted_at => At,
                                        updated_at => At, due => Day#{'__struct__' => 'Elixir.Date'}}.

price(Server) -> {ok, 5} = gen_server:call(Server, {price, <<"apple">>}, infinity).

item(I) ->
    #{'__struct__' => 'Elixir.Shop.Item', id => I, sku => <<"sku-", (integer_to_binary(I))/binary>>,
      price => I / 4, in_stock => true, tags => [<<"fruit">>, <<"fresh">>]}.

repeat(0, _) -> ok;
repeat(N, Fun) -> Fun(), repeat(N - 1, Fun).
