// Set up: the commands for this machine, its settings and its tokens.
#include "cli/commands/groups.hpp"
#include "cli/verbs/backup.hpp"
#include "cli/verbs/verbs.hpp"

namespace p2p {
namespace {

constexpr Option doctor_options[] = {{.names = "--services-dir",
                                      .value = "DIR",
                                      .purpose = "services directory (env SERVICES_DIR)",
                                      .default_value = "./services",
                                      .value_kind = ValueKind::folder}};
constexpr std::string_view doctor_examples[] = {"p2p_admin doctor",
                                                "p2p_admin doctor --coord 127.0.0.1:9001 -o json"};
constexpr std::string_view doctor_about =
    "Checks this machine and the node, without changing anything. Exit 1 when a line says FAIL.\n";

constexpr Argument new_context[] = {
    {.name = "NAME", .purpose = "name for the new context", .required = true}};
constexpr Argument context_argument[] = {
    {.name = "NAME", .purpose = "name of the context", .required = true, .value_kind = ValueKind::context}};
constexpr Argument maybe_context[] = {
    {.name = "NAME", .purpose = "check only this context", .value_kind = ValueKind::context}};
constexpr Option context_timeout = {
    .names = "--timeout", .value = "DUR", .purpose = "time limit for the check", .default_value = "30s"};
constexpr Option context_add_options[] = {
    {.names = "--coord", .value = "HOST:PORT", .purpose = "address of a node of the cluster"},
    {.names = "--token-stdin", .purpose = "read the access token from standard input"},
    {.names = "--token-file",
     .value = "FILE",
     .purpose = "read the access token from this file on every use",
     .value_kind = ValueKind::file},
    {.names = "--ca",
     .value = "FILE",
     .purpose = "root certificate, for a cluster in network mode",
     .value_kind = ValueKind::file},
    {.names = "--protected", .purpose = "ask for confirmation before every change"},
    context_timeout};
constexpr Option context_options[] = {context_timeout};
constexpr std::string_view context_add_examples[] = {
    "p2p_admin context add prod --coord 10.0.0.5:8001 --token-stdin --protected < token"};
constexpr Command context_verbs[] = {
    {.name = "add",
     .group = Group::set_up,
     .purpose = "save an address and a token under a name, after a test call",
     .run = &add_context,
     .arguments = new_context,
     .options = context_add_options,
     .examples = context_add_examples},
    {.name = "ls",
     .group = Group::set_up,
     .purpose = "list the contexts",
     .run = &list_contexts,
     .option_sets = message_options | output_options},
    {.name = "use",
     .group = Group::set_up,
     .purpose = "make it the default context, after a test call",
     .run = &use_context,
     .arguments = context_argument,
     .options = context_options},
    {.name = "rm",
     .group = Group::set_up,
     .purpose = "remove the context",
     .run = &remove_context,
     .arguments = context_argument},
    {.name = "validate",
     .group = Group::set_up,
     .purpose = "make a test call to each context",
     .run = &validate_contexts,
     .arguments = maybe_context,
     .options = context_options,
     .option_sets = message_options | output_options},
};

constexpr Option issue_options[] = {{.names = "--role",
                                     .value = "ROLE",
                                     .purpose = "viewer, operator or admin; not above your own role",
                                     .default_value = "viewer",
                                     .value_kind = ValueKind::choice,
                                     .choices = "viewer|operator|admin"},
                                    {.names = "--ttl",
                                     .value = "DUR",
                                     .purpose = "how long it is valid, at most auth.token_ttl",
                                     .default_value = "24h; 1h on a network"},
                                    {.names = "--subject",
                                     .value = "NAME",
                                     .purpose = "name in the audit log; others only on a node's machine",
                                     .default_value = "your own"},
                                    {.names = "--scope",
                                     .value = "SCOPE",
                                     .purpose = "restrict it, for example to 'rpc:system/*'; repeatable",
                                     .repeatable = true}};
constexpr std::string_view issue_examples[] = {
    "p2p_admin token issue --role viewer --ttl 30m",
    "p2p_admin token issue --role viewer --ttl 1h --subject dashboard"};
constexpr Argument token_argument[] = {
    {.name = "FILE", .purpose = "file with the token; -: standard input", .value_kind = ValueKind::file}};
constexpr std::string_view show_examples[] = {"p2p_admin token show ~/.prod-token",
                                              "p2p_admin token issue -q | p2p_admin token show -"};
constexpr Option join_token_options[] = {
    {.names = "--uses", .value = "N", .purpose = "how many machines may join with it", .default_value = "1"},
    {.names = "--ttl", .value = "DUR", .purpose = "how long it is valid", .default_value = "1h"},
    {.names = "--ephemeral", .purpose = "for autoscaled machines: they leave the inventory by themselves"},
    {.names = "--replace",
     .value = "NODE",
     .purpose = "the machine takes this name and revokes its old certificate",
     .value_kind = ValueKind::node}};
constexpr std::string_view join_token_examples[] = {
    "p2p_admin token join", "p2p_admin token join --uses 40 --ttl 24h",
    "p2p_admin token join --ephemeral --uses 500 --ttl 720h", "p2p_admin token join --replace web-1"};
constexpr Argument revoked_token[] = {
    {.name = "ID",
     .purpose = "id of a join token, access token or API key, or all of its text; -: stdin",
     .value_kind = ValueKind::token}};
constexpr Option revoke_options[] = {{.names = "--user",
                                      .value = "NAME",
                                      .purpose = "all access tokens that this user has now",
                                      .value_kind = ValueKind::user}};
constexpr std::string_view revoke_examples[] = {"p2p_admin token revoke 4e1d07c2a9b8",
                                                "p2p_admin token revoke - < token",
                                                "p2p_admin token revoke --user eve"};
constexpr std::string_view revoke_about =
    "Exit 7 when a node was out of reach; it will know when it returns. A user can get new tokens until\n"
    "'user rm'.\n";
constexpr Command token_verbs[] = {
    {.name = "join",
     .group = Group::set_up,
     .purpose = "print a token with which other machines join the cluster",
     .run = &issue_join_token,
     .options = join_token_options,
     .option_sets = message_options | connection_options | output_options,
     .examples = join_token_examples},
    {.name = "ls",
     .group = Group::set_up,
     .purpose = "list the join tokens and claim tokens, without their secrets",
     .run = &list_join_tokens,
     .option_sets = message_options | connection_options | output_options},
    {.name = "revoke",
     .group = Group::set_up,
     .purpose = "make a join token, access token or API key invalid",
     .run = &revoke_token,
     .arguments = revoked_token,
     .options = revoke_options,
     .option_sets = message_options | connection_options | output_options | confirmation_options,
     .examples = revoke_examples,
     .description = revoke_about},
    {.name = "issue",
     .group = Group::set_up,
     .purpose = "print a new access token",
     .run = &issue_token,
     .options = issue_options,
     .option_sets = message_options | connection_options | output_options,
     .examples = issue_examples},
    {.name = "show",
     .group = Group::set_up,
     .purpose = "print the contents of a token, without its signature",
     .run = &show_token,
     .arguments = token_argument,
     .option_sets = message_options | connection_options | output_options,
     .examples = show_examples},
};

constexpr Argument login_argument[] = {{.name = "HOST:PORT", .purpose = "address of the coordinator"}};
constexpr Option login_options[] = {
    {.names = "--claim", .value = "TOKEN", .purpose = "claim token; safer: --claim-file or env P2P_CLAIM"},
    {.names = "--claim-file",
     .value = "FILE",
     .purpose = "read the claim token from a file; -: standard input",
     .value_kind = ValueKind::file},
    {.names = "--name",
     .value = "USER",
     .purpose = "your name, as first administrator of a cluster (env USER)"},
    {.names = "--context",
     .value = "NAME",
     .purpose = "name under which the address is saved",
     .default_value = "default",
     .value_kind = ValueKind::context},
    {.names = "--timeout", .value = "DUR", .purpose = "time limit", .default_value = "30s"}};
constexpr std::string_view login_examples[] = {
    "p2p_admin login 10.0.0.5:8001 --claim-file claim.txt --context prod", "p2p_admin login"};
constexpr std::string_view login_about =
    "Makes a key on this machine and exchanges the claim token for access with it. Commands then use this\n"
    "cluster by default. Administrators make claim tokens with 'user add'. Without a token, login shows\n"
    "who you are; when you name another address of your cluster, commands use that from then on.\n";
constexpr Option logout_options[] = {{.names = "--context",
                                      .value = "NAME",
                                      .purpose = "another context than the current one",
                                      .value_kind = ValueKind::context}};
constexpr std::string_view logout_examples[] = {"p2p_admin logout --context prod"};
constexpr std::string_view whoami_examples[] = {"p2p_admin whoami"};

constexpr Argument new_user[] = {
    {.name = "NAME", .purpose = "letters a-z, digits, '.', '_', '-' and '@'", .required = true}};
constexpr Argument known_user[] = {
    {.name = "NAME", .purpose = "name of the user", .required = true, .value_kind = ValueKind::user}};
constexpr Option user_add_options[] = {
    {.names = "--role",
     .value = "ROLE",
     .purpose = "viewer, operator or admin",
     .default_value = "viewer",
     .value_kind = ValueKind::choice,
     .choices = "viewer|operator|admin"},
    {.names = "--api-key", .purpose = "print an API key, for a program that cannot log in"},
    {.names = "--ttl", .value = "DUR", .purpose = "how long the claim token or API key is valid"}};
constexpr std::string_view user_add_examples[] = {"p2p_admin user add eve --role operator",
                                                  "p2p_admin user add ci --api-key --ttl 2160h > ci.key"};
constexpr std::string_view user_add_about =
    "Prints the command with which this person logs in, once. For a user who exists, it allows another\n"
    "machine.\n";
constexpr std::string_view user_ls_examples[] = {"p2p_admin user ls"};
constexpr std::string_view user_rm_examples[] = {"p2p_admin user rm eve"};
constexpr OptionSets changing_access =
    message_options | connection_options | output_options | confirmation_options;
constexpr Command user_verbs[] = {
    {.name = "add",
     .group = Group::set_up,
     .purpose = "give a person or a program access",
     .run = &add_user,
     .arguments = new_user,
     .options = user_add_options,
     .option_sets = message_options | connection_options | output_options,
     .examples = user_add_examples,
     .description = user_add_about},
    {.name = "ls",
     .group = Group::set_up,
     .purpose = "list the users, and the ids of their API keys",
     .run = &list_users,
     .option_sets = message_options | connection_options | output_options,
     .examples = user_ls_examples},
    {.name = "rm",
     .group = Group::set_up,
     .purpose = "end the access of a user: keys, API keys and tokens",
     .run = &remove_user,
     .arguments = known_user,
     .option_sets = changing_access,
     .examples = user_rm_examples,
     .description =
         "Exits with status 7 if a machine is off or unreachable. It gets the change when it returns.\n"},
};

constexpr std::string_view ca_examples[] = {"p2p_admin ca > ca.pem", "p2p_admin ca --context prod"};
constexpr Argument rotated_key[] = {{.name = "KEY",
                                     .purpose = "jwt: signs access tokens; gossip: encrypts gossip messages",
                                     .required = true,
                                     .value_kind = ValueKind::choice,
                                     .choices = "jwt|gossip"}};
constexpr std::string_view rotate_examples[] = {"p2p_admin keys rotate jwt"};
constexpr Command keys_verbs[] = {
    {.name = "rotate",
     .group = Group::set_up,
     .purpose = "replace a key of the cluster; no call fails",
     .run = &rotate_key,
     .arguments = rotated_key,
     .option_sets = changing_access,
     .examples = rotate_examples,
     .description = "Exit 7 when a node was out of reach; it will know when it returns.\n"},
};

constexpr Argument shell_argument[] = {{.name = "SHELL",
                                        .purpose = "bash, zsh or fish",
                                        .required = true,
                                        .value_kind = ValueKind::choice,
                                        .choices = "bash|zsh|fish"}};
constexpr std::string_view completions_examples[] = {"source <(p2p_admin completions bash)"};
constexpr Argument topic_argument[] = {
    {.name = "TOPIC",
     .purpose = "start, look, call, broadcast, logs, nodes, services, contexts, access or scripts"}};
constexpr Argument help_arguments[] = {{.name = "COMMAND",
                                        .purpose = "name of a command",
                                        .takes_rest = true,
                                        .value_kind = ValueKind::command}};

constexpr Option config_file = {
    .names = "--config",
    .value = "FILE",
    .purpose = "settings that override /etc/p2p_admin/config.toml (env P2P_CONFIG)",
    .value_kind = ValueKind::file};
constexpr Option config_file_option[] = {config_file};
constexpr Option config_show_options[] = {
    {.names = "--origin", .purpose = "show where each value comes from"}, config_file};
constexpr Option config_init_options[] = {{.names = "--force", .purpose = "overwrite an existing file"},
                                          config_file};
constexpr Argument config_key_argument[] = {
    {.name = "KEY",
     .purpose = "a setting or a section; for one setting, only its value is printed",
     .value_kind = ValueKind::setting}};
constexpr Argument config_file_argument[] = {
    {.name = "FILE",
     .purpose = "check only this file; default: all files a node would read",
     .value_kind = ValueKind::file}};
constexpr std::string_view config_show_examples[] = {
    "p2p_admin config show --origin", "p2p_admin config show http", "p2p_admin config show node.port"};
constexpr std::string_view config_check_examples[] = {"p2p_admin config check ./p2p_admin.toml"};
constexpr std::string_view config_init_examples[] = {"p2p_admin config init --config ./p2p_admin.toml"};

constexpr Command config_verbs[] = {
    {.name = "show",
     .group = Group::set_up,
     .purpose = "print the settings that a node started here would use",
     .run = &config_show,
     .arguments = config_key_argument,
     .options = config_show_options,
     .option_sets = message_options | output_options,
     .examples = config_show_examples},
    {.name = "check",
     .group = Group::set_up,
     .purpose = "list all errors with file and line; exit 2 when there are any",
     .run = &config_check,
     .arguments = config_file_argument,
     .options = config_file_option,
     .option_sets = message_options | output_options,
     .examples = config_check_examples},
    {.name = "init",
     .group = Group::set_up,
     .purpose = "write a configuration file with all settings, commented out",
     .run = &config_init,
     .options = config_init_options,
     .examples = config_init_examples},
    {.name = "path",
     .group = Group::set_up,
     .purpose = "list the configuration files, highest priority first",
     .run = &config_path,
     .options = config_file_option},
};

constexpr Argument backup_argument[] = {{.name = "FILE",
                                         .purpose = "the archive to write (.tar.gz); -: standard output",
                                         .required = true,
                                         .value_kind = ValueKind::file}};
constexpr Option backup_options[] = {{.names = "--force", .purpose = "overwrite an existing file"}};
constexpr std::string_view backup_examples[] = {"p2p_admin backup p2p_admin.tar.gz",
                                                "sudo p2p_admin backup - | gpg --symmetric > backup.gpg"};
constexpr std::string_view backup_about =
    "Run it on the machine of the node, which can keep running. The archive holds all keys of the state\n"
    "directory and gets mode 0600. Copy the services folder and the configuration file yourself.\n";
constexpr Argument restore_argument[] = {{.name = "FILE",
                                          .purpose = "an archive from 'backup' or tar; -: standard input",
                                          .required = true,
                                          .value_kind = ValueKind::file}};
constexpr Option restore_options[] = {
    {.names = "--dry-run", .purpose = "only check that the archive is complete and safe to unpack"}};
constexpr std::string_view restore_examples[] = {"p2p_admin restore p2p_admin.tar.gz",
                                                 "p2p_admin restore --dry-run p2p_admin.tar.gz"};
constexpr std::string_view restore_about =
    "Stop the nodes of this machine first. The archive is checked before anything changes, and the\n"
    "replaced state is kept in the folder 'replaced' of the state directory.\n";

constexpr Command set_up_table[] = {
    {.name = "login",
     .group = Group::set_up,
     .purpose = "use a cluster from this machine",
     .run = &log_in,
     .arguments = login_argument,
     .options = login_options,
     .option_sets = message_options | output_options,
     .examples = login_examples,
     .description = login_about},
    {.name = "logout",
     .group = Group::set_up,
     .purpose = "delete your key and its context on this machine",
     .run = &log_out,
     .options = logout_options,
     .examples = logout_examples},
    {.name = "whoami",
     .group = Group::set_up,
     .purpose = "show your name and role, and the node",
     .run = &show_user,
     .option_sets = message_options | connection_options | output_options,
     .examples = whoami_examples,
     .any_node = true},
    {.name = "user",
     .group = Group::set_up,
     .purpose = "add | ls | rm: who may use the cluster",
     .subcommands = user_verbs},
    {.name = "keys",
     .group = Group::set_up,
     .purpose = "rotate: replace a key of the cluster",
     .subcommands = keys_verbs},
    {.name = "ca",
     .group = Group::set_up,
     .purpose = "print the cluster's CA certificate, for curl and browsers",
     .run = &show_ca,
     .option_sets = message_options | connection_options,
     .examples = ca_examples,
     .description = "It is read from this machine: from your login, or from the node's state directory. If "
                    "that copy is\n"
                    "not valid now or ends within 30 days, the current one is fetched from the node.\n"},
    {.name = "context",
     .group = Group::set_up,
     .purpose = "add | ls | use | rm | validate: saved cluster addresses",
     .subcommands = context_verbs},
    {.name = "token",
     .group = Group::set_up,
     .purpose = "issue | show | revoke: access tokens; join | ls: for machines",
     .subcommands = token_verbs},
    {.name = "config",
     .group = Group::set_up,
     .purpose = "show | check | init | path: settings of a node",
     .subcommands = config_verbs},
    {.name = "backup",
     .group = Group::set_up,
     .purpose = "write this machine's state directory to an archive",
     .run = &back_up_state,
     .arguments = backup_argument,
     .options = backup_options,
     .option_sets = message_options | output_options | state_dir_options,
     .examples = backup_examples,
     .description = backup_about},
    {.name = "restore",
     .group = Group::set_up,
     .purpose = "replace this machine's state directory with a backup",
     .run = &restore_backup,
     .arguments = restore_argument,
     .options = restore_options,
     .option_sets = message_options | output_options | state_dir_options,
     .examples = restore_examples,
     .description = restore_about},
    {.name = "doctor",
     .group = Group::set_up,
     .purpose = "find problems on this machine and how to fix them",
     .run = &run_doctor,
     .options = doctor_options,
     .option_sets = message_options | output_options | state_dir_options | connection_options,
     .examples = doctor_examples,
     .description = doctor_about},
    {.name = "completions",
     .group = Group::set_up,
     .purpose = "shell completion for bash, zsh or fish",
     .run = &show_completions,
     .arguments = shell_argument,
     .examples = completions_examples},
    {.name = "capabilities",
     .group = Group::set_up,
     .purpose = "all commands, options and exit codes as JSON",
     .run = &show_capabilities,
     .option_sets = message_options | output_options},
    {.name = "cheat",
     .group = Group::set_up,
     .purpose = "short examples by topic",
     .run = &show_cheat,
     .arguments = topic_argument},
    {.name = "version",
     .group = Group::set_up,
     .purpose = "show the version",
     .run = &show_version,
     .option_sets = message_options | output_options},
    {.name = "help",
     .group = Group::set_up,
     .purpose = "show this help, or that of a command",
     .run = &show_help,
     .arguments = help_arguments,
     .label = "help [COMMAND]"},
};

}  // namespace

std::span<const Command> set_up_commands() noexcept { return set_up_table; }

}  // namespace p2p
