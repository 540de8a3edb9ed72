// cheat: prints short examples by topic.
#include "cli/commands/help/cheat.hpp"

#include "cli/command_line/invocation.hpp"
#include "cli/command_line/suggestions.hpp"

namespace p2p {
namespace {

constexpr Recipe recipes[] = {
    {"start", R"(Start a node
  p2p_admin coordinator --verbose
  p2p_admin worker --coord 127.0.0.1:8001
  p2p_admin coordinator --port 0 --state-dir /tmp/try       any free port, separate keys
  p2p_admin client                                          a short tour, then a prompt
  p2p_admin test                                            self-test with a temporary cluster
)"},
    {"look", R"(Look
  p2p_admin status                                          one screen, problems first
  p2p_admin nodes -w                                        update on every change
  p2p_admin top                                             load, and the busiest methods
  p2p_admin trace --slow 100ms                              then: p2p_admin trace ID
  p2p_admin services broken                                 why it does not run
  p2p_admin methods system                                  what can be called
  p2p_admin methods system.execute_command                  its parameters, and an example
)"},
    {"call", R"(Call
  p2p_admin call system.get_system_info
  p2p_admin call system.execute_command command='uname -a'
  p2p_admin call deploy.run version=007 tags:='["a","b"]' notes=@notes.txt
  p2p_admin call deploy.run -d @parameters.json
  p2p_admin call system.get_system_metrics | jq .cpu_percent
  p2p_admin call system.ping --target worker                where: a node, a role, tag:KEY=VALUE
  p2p_admin explain system.ping                             which node would run it, and why
  p2p_admin call system.ping --repeat 10
  p2p_admin bench system.ping -c 64 --duration 10s
)"},
    {"broadcast", R"(Call many nodes
  p2p_admin broadcast system.get_system_info                every other node
  p2p_admin broadcast system.ping --role worker --min-ok 2
  p2p_admin broadcast deploy.run version=1.2 --batch 25% --max-failures 0
  p2p_admin broadcast deploy.run version=1.2 --dry-run      which nodes would it reach?
)"},
    {"logs", R"(Logs
  p2p_admin logs --since 5m --level warn
  p2p_admin logs -f --service hello
  p2p_admin logs -f -o ndjson | jq -r .message
)"},
    {"nodes", R"(Nodes
  p2p_admin events                                          nodes join and leave, services change
  p2p_admin drain web-1 --wait                              then stop it without losing calls
  p2p_admin forget web-1                                    remove a dead node from the list
  p2p_admin unit restart nginx --node 'web-*' --batch 25%   stops at the first failure
  p2p_admin audit --since 2h --user alice                   who did what
)"},
    {"services", R"(Services
  p2p_admin service reload hello                            load its files again
  p2p_admin service disable hello                           stop it until it is enabled
  p2p_admin cache invalidate prices.get item=tea            the next call runs it
  p2p_admin services -o name | xargs -n 1 p2p_admin services
)"},
    {"contexts", R"(Clusters by name
  p2p_admin context add prod --coord 10.0.0.5:8001 --token-file ~/.prod-token --protected
  p2p_admin nodes --context prod
  p2p_admin context use prod
)"},
    {"access", R"(Access to a cluster
  p2p_admin login 10.0.0.5:8001 --claim-file claim.txt      once on each machine
  p2p_admin whoami
  p2p_admin user add eve --role operator                    prints the line with which eve logs in
  p2p_admin user add ci --api-key > ci.key                  for a program
  p2p_admin user rm eve                                     keys and tokens end at once
  p2p_admin token join --uses 40 --ttl 24h                  for machines
  p2p_admin forget web-1 --remove                           this machine may not return
)"},
    {"scripts", R"(Scripts
  p2p_admin health --ready --timeout 2s                     exit 0 or 3, prints nothing
  p2p_admin nodes -o json | jq -r '.nodes[] | select(.status != "alive") | .node_id'
  p2p_admin token issue --role viewer --ttl 1h --subject dashboard
  p2p_admin capabilities | jq .exit_codes
)"},
};

Result<int> show_cheat(const Invocation& args, CliContext& cli) {
  const std::string topic = args.text("TOPIC");
  std::vector<std::string> known;
  std::string text;
  for (const Recipe& recipe : cheat_sheet()) {
    known.emplace_back(recipe.topic);
    if (topic.empty() || topic == recipe.topic) text += (text.empty() ? "" : "\n") + std::string(recipe.text);
  }
  if (!text.empty()) return cli.terminal.out(text), 0;
  return fail(Errc::invalid_params, "no examples about " + topic,
              Value{{"hint", suggest(topic, std::move(known), "p2p_admin cheat")}});
}

}  // namespace

std::span<const Recipe> cheat_sheet() noexcept { return recipes; }

Command cheat_command() {
  return {
      .name = "cheat",
      .purpose = "short examples by topic",
      .run = &show_cheat,
      .arguments = {
          {.name = "TOPIC",
           .purpose = "start, look, call, broadcast, logs, nodes, services, contexts, access or scripts"}}};
}

}  // namespace p2p
