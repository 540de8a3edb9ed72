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
  p2p_admin coordinator --port 0 --state-dir /tmp/try       use any free port and separate keys
  p2p_admin client                                          run demo calls, then open a prompt
  p2p_admin test                                            test a temporary cluster
)"},
    {"setup", R"(Set up machines with the package
  sudo p2p_admin setup coordinator --allow-root
  p2p_admin setup worker --ssh web-1 web-2 --package p2p-admin.deb --allow-root
  p2p_admin hub add web-1 --address hub.example.com:8443    for machines that can only dial out
  p2p_admin coordinators                                    show how many of them may fail
  p2p_admin doctor                                          find problems on this machine
  p2p_admin backup state.tar.gz
  p2p_admin upgrade p2p-admin.deb                           roll back where it fails
)"},
    {"deploy", R"(Write and deploy services
  p2p_admin new service shop
  p2p_admin lint services/shop                              check it without a node
  p2p_admin deploy services/shop --role worker              in batches; roll back on failure
  p2p_admin deploy services/alerts --copies 1               move it when its machine dies
  p2p_admin deploy rollback shop
  p2p_admin store ls                                        show what services have stored
)"},
    {"look", R"(Inspect the cluster
  p2p_admin status                                          show an overview, problems first
  p2p_admin ui                                              open the dashboard
  p2p_admin facts os.version --where 'memory.total<4G'
  p2p_admin history web-1 --since 24h                       show past use of CPU and memory
  p2p_admin nodes -w                                        update on every change
  p2p_admin top                                             show load and the busiest methods
  p2p_admin trace --slow 100ms                              list slow calls, for `trace ID`
  p2p_admin services broken                                 show why a service is not running
  p2p_admin methods system                                  list the methods of a service
  p2p_admin methods system.execute_command                  show parameters and an example
)"},
    {"run", R"(Run shell commands
  p2p_admin run --node 'web-*' -- uptime
  p2p_admin run --group -- uname -r                         group nodes with identical output
  p2p_admin run --script patch.sh --batch 25%               stop at the first failure
  p2p_admin jobs attach k7m2xq                              reattach to a job
  p2p_admin jobs retry k7m2xq                               rerun a job on the nodes that failed
)"},
    {"machines", R"(Work on machines
  p2p_admin cp nginx.conf :/etc/nginx/ --node 'web-*' --as root --diff
  p2p_admin shell web-3 --as root                           open a recorded shell
  p2p_admin forward db-1 5432                               reach its port from this machine
  p2p_admin patch --security --reboot                       reboot only where needed
  p2p_admin reboot --role worker --batch 1
  p2p_admin label web-1 env=prod
  p2p_admin config set log.level=debug --node web-1
)"},
    {"call", R"(Call a method
  p2p_admin call system.get_system_info
  p2p_admin call system.execute_command command='uname -a'
  p2p_admin call shop.upgrade version=007 tags:='["a","b"]' notes=@notes.txt
  p2p_admin call shop.upgrade -d @parameters.json
  p2p_admin call system.get_system_metrics | jq .cpu_percent
  p2p_admin call system.ping --target worker                choose a node, role or tag:KEY=VALUE
  p2p_admin explain system.ping                             show which node would run it, and why
  p2p_admin call system.ping --repeat 10
  p2p_admin bench system.ping -c 64 --duration 10s
)"},
    {"broadcast", R"(Call many nodes
  p2p_admin broadcast system.get_system_info                call every other node
  p2p_admin broadcast system.ping --role worker --min-ok 2
  p2p_admin broadcast shop.upgrade version=1.2 --batch 25% --max-failures 0
  p2p_admin broadcast shop.upgrade version=1.2 --dry-run    list the nodes it would call
)"},
    {"logs", R"(Read logs
  p2p_admin logs --since 5m --level warn
  p2p_admin logs -f --service hello
  p2p_admin logs -f -o ndjson | jq -r .message
)"},
    {"nodes", R"(Manage nodes
  p2p_admin events                                          follow changes of nodes and services
  p2p_admin drain web-1 --wait                              let calls finish before a shutdown
  p2p_admin forget web-1                                    remove a dead node from the list
  p2p_admin unit restart nginx --node 'web-*' --batch 25%   stop at the first failure
  p2p_admin audit --since 2h --user alice                   show what a user did
)"},
    {"services", R"(Manage services
  p2p_admin service reload hello                            reload the service's files
  p2p_admin service disable hello                           stop the service until it is enabled
  p2p_admin cache invalidate prices.get item=tea            make the next call run the method
  p2p_admin services -o name | xargs -n 1 p2p_admin services
)"},
    {"var", R"(Set variables and secrets
  p2p_admin var set DB_HOST=db-1 --node '*' --for shop
  p2p_admin var set DB_PASSWORD --node web-3 --for shop     prompt for a secret, or read stdin
  p2p_admin var import .env --label env=prod --for shop
  p2p_admin var ls --node web-3                             show which entries apply there
)"},
    {"runbook", R"(Save and schedule jobs
  p2p_admin runbook set vacuum --script vacuum.sh --label team=db --param 'table=[a-z_]+'
  p2p_admin run --runbook vacuum table=users                the script reads $P2P_PARAM_TABLE
  p2p_admin allow eve runbook:vacuum --label team=db --expires 30d
  p2p_admin runbook set trim --as root --cron '30 2 * * *' --zone Europe/Berlin -- fstrim -a
  p2p_admin runbook export > runbooks.toml                  for git and `runbook apply`
  p2p_admin notify set ops --on failed,problem < url.txt    post failures to a webhook
)"},
    {"contexts", R"(Save clusters under a name
  p2p_admin context add prod --coord 10.0.0.5:8001 --token-file ~/.prod-token --protected
  p2p_admin nodes --context prod
  p2p_admin context use prod
)"},
    {"access", R"(Manage access to a cluster
  p2p_admin login 10.0.0.5:8001 --claim-file claim.txt      log in, once on each machine
  p2p_admin whoami
  p2p_admin user add eve --role operator                    print a login command for eve
  p2p_admin user add ci --api-key > ci.key                  create an API key for a program
  p2p_admin allow eve unit:nginx --label team=shop          allow one action on some machines
  p2p_admin can eve unit:nginx --node web-1
  p2p_admin user set eve --role admin                       change the role, and keep eve's keys
  p2p_admin user add group:ops --role operator              admit a group of the identity provider
  p2p_admin sso show                                        print the command for single sign-on
  p2p_admin user rm eve                                     revoke eve's keys and tokens
  p2p_admin token join --uses 40 --ttl 24h                  create a join token for 40 machines
  p2p_admin forget web-1 --remove                           also revoke the machine's certificate
)"},
    {"scripts", R"(Use p2p_admin in scripts
  p2p_admin health --ready --timeout 2s                     print nothing; exit with status 0 or 3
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
  return fail(Errc::invalid_params, "no examples for the topic " + topic,
              Value{{"hint", suggest(topic, std::move(known), "p2p_admin cheat")}});
}

}  // namespace

std::span<const Recipe> cheat_sheet() noexcept { return recipes; }

Command cheat_command() {
  return {.name = "cheat",
          .purpose = "show short examples by topic",
          .run = &show_cheat,
          .arguments = {{.name = "TOPIC",
                         .purpose = "the topic: start, setup, deploy, look (inspect the cluster), run, "
                                    "machines, call, broadcast, logs, nodes, services, "
                                    "var, runbook, contexts, access or scripts"}},
          .examples = {"p2p_admin cheat run"}};
}

}  // namespace p2p
