%% Stands in for the hook of OTP's own test server that epmd_SUITE names. It
%% puts the folder of the program under test first in PATH, from inside the
%% virtual machine: at its start the machine puts its own folder, which holds
%% OTP's epmd, in front of whatever PATH it was given.
-module(ts_install_cth).
-export([init/2, await_listener/2]).

%% In milliseconds: how long the suite retries a connection, and how long a start may take.
-define(SUITE_RETRIES, 1500).
-define(START_LIMIT, 30000).

init(_Id, _Options) ->
    Folder = os:getenv("EPMD_UNDER_TEST"),
    true = is_list(Folder),
    os:putenv("PATH", Folder ++ ":" ++ os:getenv("PATH")),
    Found = os:find_executable("epmd"),
    Found = filename:join(Folder, "epmd"),
    {ok, []}.

%% run.sh has the suite call this after it starts epmd, so that one stall of a
%% busy machine fails no case. run.sh counts the slow starts.
await_listener(_Port, "-names") ->
    ok;
await_listener(Port, _Args) ->
    poll(Port, erlang:monotonic_time(millisecond)).

poll(Port, Began) ->
    Result = gen_tcp:connect("localhost", Port, [{active, false}], ?START_LIMIT),
    Took = erlang:monotonic_time(millisecond) - Began,
    case Result of
        {ok, Socket} ->
            Took > ?SUITE_RETRIES andalso io:format(user, "slow start of epmd: ~b ms~n", [Took]),
            gen_tcp:close(Socket);
        {error, Reason} when Took > ?START_LIMIT ->
            {error, {epmd_does_not_listen, Reason}};
        {error, _} ->
            timer:sleep(50),
            poll(Port, Began)
    end.
