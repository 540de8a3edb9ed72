#include "cli/command_line/parser.hpp"

#include <gtest/gtest.h>

#include "cli/command_line/command.hpp"
#include "cli/commands/node/run_node.hpp"

namespace p2p {
namespace {

Invocation taken(const std::vector<std::string>& words) {
  ParsedCommandLine result = parse_command_line(words);
  EXPECT_FALSE(result.error) << result.error->message();
  return std::move(result.invocation);
}

Result<Config> read_config(const std::vector<std::string>& words, Environment environment = {}) {
  Result<ConfigSources> sources = node_sources(taken(words), std::move(environment));
  if (!sources) return fail(sources.error());
  sources->files.clear();  // do not read the configuration of this machine
  return sources->read();
}

Config config(const std::vector<std::string>& words, Environment environment = {}) {
  Result<Config> made = read_config(words, std::move(environment));
  EXPECT_TRUE(made) << made.error().message();
  return made ? *std::move(made) : Config{};
}

/// "error | hint" for an invalid command line.
std::string refused(const std::vector<std::string>& words) {
  const ParsedCommandLine result = parse_command_line(words);
  EXPECT_TRUE(result.error) << "was taken";
  if (!result.error) return {};
  EXPECT_EQ(result.error->code(), Errc::invalid_params);
  const Value& hint = result.error->detail()["hint"];
  return result.error->message() + " | " + (hint.is_string() ? hint.as_string() : "");
}

TEST(Parser, the_documented_coordinator_command_is_accepted) {
  const Config node = config({"coordinator", "--verbose"});
  EXPECT_EQ(node.role, "coordinator");
  EXPECT_EQ(node.log_level, LogLevel::debug);
  EXPECT_FALSE(node.port) << "the node applies the default of the role";
}

TEST(Parser, the_documented_worker_command_is_accepted) {
  const Config node = config({"worker", "--coord", "127.0.0.1:8001", "--port", "8002"});
  EXPECT_EQ(node.role, "worker");
  EXPECT_EQ(node.coordinators, std::vector<std::string>{"127.0.0.1:8001"});
  EXPECT_EQ(node.port, 8002);
}

TEST(Parser, a_worker_takes_several_coordinators_as_a_list_or_one_by_one) {
  const std::vector<std::string> both{"a:1", "b:2"};
  EXPECT_EQ(config({"worker", "--coord", "a:1,b:2", "--port", "8002"}).coordinators, both);
  EXPECT_EQ(config({"worker", "--coord", "a:1", "--coord", "b:2"}).coordinators, both);
  EXPECT_EQ(config({"worker", "--coord=a:1", "--coordinator", "b:2"}).coordinators, both);
}

TEST(Parser, a_worker_without_a_coordinator_uses_the_default_address) {
  EXPECT_EQ(config({"worker"}).coordinators, std::vector<std::string>{"127.0.0.1:8001"});
}

TEST(Parser, a_flag_overrides_the_environment) {
  Environment environment;
  environment.set("SERVICES_DIR", "/from/environment")
      .set("P2P_STATE_DIR", "/state")
      .set("P2P_LOG_LEVEL", "warn");
  const Config node =
      config({"coordinator", "--services-dir", "here", "--address", "127.0.0.2", "--name", "n1"},
             std::move(environment));
  EXPECT_EQ(node.services_dir, "here");
  EXPECT_EQ(node.state_dir, "/state");
  EXPECT_EQ(node.log_level, LogLevel::warn);
  EXPECT_EQ(node.address, "127.0.0.2");
  EXPECT_EQ(node.node_id, "n1");
}

TEST(Parser, port_0_is_accepted_as_a_value) { EXPECT_EQ(config({"coordinator", "--port", "0"}).port, 0); }

TEST(Parser, invalid_values_are_refused) {
  for (const char* port : {"65536", "-1", "http", "80x", "0x50"}) {
    const Result<Config> made = read_config({"coordinator", std::string("--port=") + port});
    ASSERT_FALSE(made) << port;
    EXPECT_EQ(made.error().message(),
              std::string("--port ") + port + ": must be a whole number from 0 to 65535");
  }
  EXPECT_EQ(refused({"coordinator", "--port"}), "--port needs a value | p2p_admin help coordinator");
  EXPECT_EQ(refused({"coordinator", "--log-format", "xml"}),
            "--log-format: 'xml' is not one of text, json | use one of the listed values");
  EXPECT_EQ(refused({"coordinator", "--log-level", "debg"}),
            "--log-level: 'debg' is not one of trace, debug, info, warn, error | did you mean debug?   (use "
            "one of the listed values)");
}

TEST(Parser, an_unknown_command_is_refused_with_the_nearest_ones) {
  EXPECT_EQ(refused({"coordinater"}),
            "unknown command coordinater | did you mean coordinator or coordinators?   (p2p_admin help)");
  EXPECT_EQ(refused({"workr", "--port", "1"}),
            "unknown command workr | did you mean worker?   (p2p_admin help)");
  EXPECT_EQ(refused({"fly"}), "unknown command fly | p2p_admin help");
}

TEST(Parser, an_option_before_its_command_is_not_called_unknown) {
  EXPECT_EQ(refused({"--port", "8002", "worker"}),
            "--port is in the wrong place | put --port directly after worker");
}

TEST(Parser, a_mistyped_option_gets_the_nearest_ones_of_its_command) {
  EXPECT_EQ(refused({"coordinator", "--verbos"}),
            "unknown option --verbos | did you mean --verbose?   (p2p_admin help coordinator)");
  EXPECT_EQ(refused({"worker", "--port", "8002", "--cord=a:1"}),
            "unknown option --cord | did you mean --coord or --port?   (p2p_admin help worker)");
  EXPECT_EQ(refused({"coordinator", "--xyzzy"}), "unknown option --xyzzy | p2p_admin help coordinator");
}

TEST(Parser, an_option_before_a_command_that_lacks_it_is_refused) {
  EXPECT_EQ(refused({"--context", "prod", "coordinator"}),
            "coordinator has no option --context | p2p_admin help coordinator");
}

TEST(Parser, a_secret_cannot_be_given_on_the_command_line) {
  EXPECT_TRUE(
      refused({"coordinator", "--jwt-secret-key", "x"}).starts_with("unknown option --jwt-secret-key"));
}

TEST(Parser, a_superfluous_argument_is_refused) {
  EXPECT_EQ(refused({"coordinator", "8001"}), "unexpected argument 8001 | p2p_admin help coordinator");
}

TEST(Parser, global_options_can_stand_before_or_after_the_command) {
  for (const auto& words : std::vector<std::vector<std::string>>{{"-o", "json", "version"},
                                                                 {"version", "-o", "json"},
                                                                 {"version", "-ojson"},
                                                                 {"--output=json", "version"}})
    EXPECT_EQ(taken(words).text("output"), "json");
}

TEST(Parser, common_options_are_accepted_with_every_command_that_starts_no_node) {
  for (const Command& command : commands()) {
    if (command.name == "coordinator" || command.name == "worker" || !command.subcommands.empty()) continue;
    std::vector<std::string> words{"-o", "json", "-q", std::string(command.name), "-y"};
    if (command.name != "login" && command.name != "logout")
      words.insert(words.begin(), {"--coord", "a:1", "--timeout", "5s"});
    for (const Argument& argument : command.arguments)
      if (argument.required) words.push_back(argument.choices.empty() ? "x" : "bash");
    const ParsedCommandLine result = parse_command_line(words);
    EXPECT_FALSE(result.error) << command.name << ": " << result.error->message();
  }
  EXPECT_TRUE(refused({"call", "system.ping", "--watch"}).starts_with("unknown option --watch"));
  EXPECT_TRUE(refused({"context", "add", "here", "--coord", "a:1", "--token", "x"})
                  .starts_with("unknown option --token"));
}

TEST(Parser, the_verbs_of_other_tools_are_understood_for_lists_only) {
  EXPECT_EQ(taken({"get", "nodes", "-o", "json"}).command, find_command("nodes"));
  EXPECT_EQ(taken({"-q", "describe", "node", "web-1"}).text("NODE"), "web-1");
  EXPECT_EQ(taken({"list", "services"}).command, find_command("services"));
  EXPECT_EQ(taken({"nodes", "list"}).text("NODE"), "list");
  EXPECT_TRUE(refused({"get", "token"}).starts_with("un"));
  EXPECT_EQ(refused({"service", "list"}), "unknown command service list | p2p_admin services");
}

TEST(Parser, a_switch_follows_its_value_but_a_dry_run_stays_one) {
  for (const std::string off : {"false", "No", "0"})
    EXPECT_FALSE(taken({"user", "rm", "a", "--yes=" + off}).has("yes"));
  for (const std::string on : {"true", "YES", "2"})
    EXPECT_TRUE(taken({"user", "rm", "a", "--yes=" + on}).has("yes"));
  EXPECT_FALSE(taken({"-y", "user", "rm", "a", "--yes=false"}).has("yes"));
  for (const char* unclear : {"--yes=maybe", "--yes="})
    EXPECT_TRUE(refused({"user", "rm", "a", unclear}).starts_with("--yes: expected true or false"));
  const ParsedCommandLine line = parse_command_line({"user", "rm", "a", "--dry-run=false"});
  EXPECT_TRUE(line.invocation.has("dry-run"));
  EXPECT_TRUE(line.warning.contains("this is a dry run"));
}

TEST(Parser, parameters_of_a_method_are_never_read_as_options) {
  const Invocation args = taken({"call", "system.ping", "key=-1", "text=--foo", "a:=[1,2]", "-d", "-"});
  EXPECT_EQ(args.text("METHOD"), "system.ping");
  EXPECT_EQ(args.all("key=value"), (std::vector<std::string>{"key=-1", "text=--foo", "a:=[1,2]"}));
  EXPECT_EQ(args.text("data"), "-");
  EXPECT_EQ(refused({"call", "system.ping", "--count=3"}), "unknown option --count | write count=3");
  EXPECT_EQ(refused({"call", "system.ping", "--count", "3"}), "unknown option --count | write count=VALUE");
  EXPECT_EQ(refused({"call", "system.ping", "--all-nodes"}),
            "unknown option --all-nodes | to call a method on all nodes, use p2p_admin broadcast");
  EXPECT_EQ(refused({"call", "system.ping", "--dry-run"}), "unknown option --dry-run | p2p_admin help call");
  EXPECT_EQ(refused({"call", "system.ping", "--nod=web"}),
            "unknown option --nod | did you mean --node?   (p2p_admin help call); to pass it as a parameter "
            "of the method, write nod=web");
}

TEST(Parser, the_options_of_a_command_without_quotes_give_the_line_to_type) {
  const std::string line = "p2p_admin call system.execute_command ";
  EXPECT_EQ(refused({"call", "system.execute_command", "ls", "-la"}),
            "unknown option -la | " + line + "'ls -la'");
  EXPECT_EQ(refused({"call", "system.execute_command", "ls", "-la", "/tmp", "--timeout", "5s"}),
            "unknown option -la | " + line + "'ls -la /tmp' --timeout 5s");
  EXPECT_EQ(refused({"call", "system.execute_command", "df", "-h"}),
            "-h asks for the help of call, not of df | " + line + "'df -h'");
  EXPECT_TRUE(taken({"call", "system.execute_command", "-h"}).help);
  EXPECT_TRUE(taken({"call", "system.execute_command", "command=ls", "--help"}).help);
  EXPECT_EQ(taken({"call", "system.execute_command", "apt-get", "install", "-y", "jq"}).unquoted_command,
            "apt-get install -y jq");
}

TEST(Parser, all_that_follows_two_dashes_is_one_parameter) {
  const auto parameters = [](const std::vector<std::string>& words) { return taken(words).all("key=value"); };
  EXPECT_EQ(parameters({"call", "system.execute_command", "--timeout", "5s", "--", "ls", "-la", "/tmp"}),
            std::vector<std::string>{"ls -la /tmp"});
  EXPECT_EQ(parameters({"call", "a.b", "--", "x=1", "y=2"}), (std::vector<std::string>{"x=1", "y=2"}));
  EXPECT_TRUE(refused({"lint", "services/prices", "--", "x", "y"}).starts_with("unexpected argument x |"));
}

TEST(Parser, a_method_without_call_gives_the_line_to_type) {
  EXPECT_EQ(refused({"system.ping"}), "unknown command system.ping | p2p_admin call system.ping");
  EXPECT_EQ(refused({"-q", "prices/get", "item=green tea"}),
            "unknown command prices/get | p2p_admin -q call prices/get 'item=green tea'");
}

TEST(Parser, a_word_that_is_spelled_like_a_command_stays_an_argument) {
  EXPECT_EQ(taken({"methods", "nodes"}).text("METHOD"), "nodes");
  EXPECT_EQ(taken({"nodes", "logs"}).text("NODE"), "logs");
  EXPECT_EQ(taken({"service", "reload", "nodes"}).command, find_command("service reload"));
  EXPECT_EQ(taken({"service", "reload", "nodes"}).text("NAME"), "nodes");
  EXPECT_EQ(taken({"context", "rm", "context"}).text("NAME"), "context");
}

TEST(Parser, an_unknown_subcommand_is_refused_with_the_nearest_one) {
  EXPECT_EQ(refused({"service", "relod", "x"}),
            "unknown command service relod | did you mean service reload?   (p2p_admin help service)");
  EXPECT_EQ(refused({"token", "shwo"}),
            "unknown command token shwo | did you mean token show?   (p2p_admin help token)");
}

TEST(Parser, a_missing_argument_is_named_with_an_example) {
  EXPECT_EQ(refused({"call"}), "call: METHOD is missing | p2p_admin call system.get_system_info");
  EXPECT_EQ(refused({"service", "reload"}),
            "service reload: NAME is missing | p2p_admin service reload hello");
  EXPECT_EQ(refused({"completions", "tcsh"}),
            "SHELL: 'tcsh' is not one of bash, zsh, fish | use one of the listed values");
}

TEST(Parser, repeatable_options_collect_all_values_and_of_others_the_last_one_wins) {
  const Invocation args =
      taken({"--node", "a", "nodes", "--node", "b", "-o", "json", "--node=c", "-o", "yaml"});
  EXPECT_EQ(args.all("node"), (std::vector<std::string>{"a", "b", "c"}));
  EXPECT_EQ(args.text("output"), "yaml");
}

TEST(Parser, querying_an_undeclared_option_is_a_programming_error) {
  EXPECT_THROW((void)taken({"version"}).has("coord"), std::logic_error);
  EXPECT_NO_THROW((void)taken({"nodes"}).has("coord"));
}

TEST(Parser, after_an_error_the_options_read_so_far_are_available) {
  const ParsedCommandLine result = parse_command_line({"version", "--bogus", "-o", "json"});
  ASSERT_TRUE(result.error);
  EXPECT_EQ(result.invocation.text("output"), "json");
}

TEST(Parser, help_is_available_for_every_command) {
  EXPECT_TRUE(taken({"-h"}).help);
  EXPECT_TRUE(taken({"--help", "worker"}).help);
  EXPECT_TRUE(taken({"worker", "-h"}).help);
  EXPECT_EQ(taken({"worker", "-h"}).command, find_command("worker"));
  EXPECT_TRUE(taken({"--version"}).version);
}

TEST(Parser, run_takes_all_behind_two_dashes_as_the_command) {
  const Invocation args = taken({"run", "--node", "web-1", "--", "df", "-h", "--node", "nodes"});
  EXPECT_EQ(args.all("COMMAND"), (std::vector<std::string>{"df", "-h", "--node", "nodes"}));
  EXPECT_EQ(args.all("node"), std::vector<std::string>{"web-1"});
  EXPECT_EQ(taken({"run", "uptime"}).text("COMMAND"), "uptime");
  EXPECT_EQ(taken({"run", "--timeout", "2h", "--", "uptime"}).text("timeout"), "2h");
}

TEST(Parser, run_without_two_dashes_says_where_they_belong) {
  EXPECT_EQ(refused({"run", "--node", "web-1", "df", "-h"}),
            "-h asks for the help of run, not of df | p2p_admin run --node web-1 -- df -h");
  EXPECT_EQ(refused({"run", "ls", "--sort=size"}),
            "unknown option --sort | p2p_admin run -- ls '--sort=size'");
}

TEST(Parser, words_of_other_tools_for_a_command_lead_to_run) {
  const auto hint = [](const std::vector<std::string>& words) {
    const std::string text = refused(words);
    return text.substr(text.find("| ") + 2);
  };
  EXPECT_EQ(hint({"exec", "uptime"}), "p2p_admin run -- uptime");
  EXPECT_EQ(hint({"exec", "--node", "web-1", "df", "/"}), "p2p_admin run --node web-1 -- df /");
  EXPECT_EQ(hint({"ssh", "root@web-1", "df", "-h"}), "p2p_admin run --node web-1 -- df -h");
  EXPECT_EQ(hint({"web-*", "cmd.run", "df -h; uptime"}), "p2p_admin run --node 'web-*' -- 'df -h; uptime'");
  EXPECT_EQ(hint({"*", "cmd.run", "uptime"}), "p2p_admin run -- uptime");
  EXPECT_EQ(hint({"cmd"}), "p2p_admin run -- COMMAND");
  EXPECT_EQ(hint({"restart", "nginx", "--node", "web-1"}), "p2p_admin unit restart nginx --node web-1");
  EXPECT_EQ(hint({"systemctl", "stop", "nginx"}), "p2p_admin unit stop nginx");
  EXPECT_EQ(hint({"rollback", "web"}), "p2p_admin deploy rollback web");
  EXPECT_EQ(hint({"start", "worker"}), "p2p_admin help worker") << "a node, not a unit";
}

TEST(Parser, words_in_a_wrong_place_get_the_line_that_was_meant) {
  EXPECT_EQ(refused({"unit", "nginx", "restart"}),
            "unexpected argument nginx | p2p_admin unit restart nginx");
  EXPECT_EQ(refused({"logs", "web-2"}), "unexpected argument web-2 | p2p_admin logs --node web-2");
  EXPECT_EQ(refused({"deploy", "rolback", "web"}),
            "unknown command deploy rolback | did you mean deploy rollback?   (p2p_admin help deploy)");
}

TEST(Parser, nodes_may_stand_in_one_list) {
  EXPECT_EQ(taken({"run", "--node", "web-1,web-2", "--node", "db-*", "--", "true"}).all("node"),
            (std::vector<std::string>{"web-1", "web-2", "db-*"}));
  EXPECT_TRUE(parse_command_line({"nodes", "--node", ","}).error) << "not all nodes";
}

}  // namespace
}  // namespace p2p
