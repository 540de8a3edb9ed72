// completions bash | zsh | fish: prints a script for the shell, which calls `p2p_admin __complete`.
#include <set>

#include <sys/stat.h>

#include "base/secrets/digest.hpp"
#include "cli/cli_context.hpp"
#include "cli/command_line/completion.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/command_line/parser.hpp"
#include "cli/commands/vars/var_output.hpp"
#include "cli/connection/secret_file.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/errors.hpp"
#include "cli/output/lists.hpp"
#include "model/labels.hpp"
#include "model/method_path.hpp"

namespace p2p {
namespace {

// Names of nodes, services, methods and parameters for shell completion, fetched from the node within 300 ms
// and cached for 10 s in the cache directory. Errors give no names and no message.

constexpr std::chrono::milliseconds completion_timeout{300};
constexpr std::chrono::seconds cache_lifetime{10};
constexpr std::size_t cache_limit = 1024 * 1024;

class LiveNames {
 public:
  LiveNames(const std::vector<std::string>& words, CliContext& cli) : cli_(cli) {
    args_ = parse_command_line(words).invocation;
  }

  std::vector<std::string> names(ValueKind kind, const std::string& of) {
    if (kind == ValueKind::context) return contexts();
    if (args_.command == nullptr || (args_.command->option_sets & connection_options) == 0) return {};
    Result<NodeTarget> target = resolve_node(args_, cli_.environment);
    if (!target) return {};
    const std::string file = kind == ValueKind::parameter ? std::string() : cache_file(target->coord, kind);
    if (auto cached = cached_names(file)) return *std::move(cached);
    std::vector<std::string> found = fetch(*target, kind, of);
    store(file, found);
    return found;
  }

 private:
  std::vector<std::string> contexts() {
    std::vector<std::string> names;
    if (const Result<Contexts> contexts = read_contexts(cli_.environment.config_dir))
      for (const SavedContext& context : contexts->all) names.push_back(context.name);
    return names;
  }

  std::vector<std::string> fetch(const NodeTarget& target, ValueKind kind, const std::string& of) {
    Loop loop(cli_.clock, nullptr);
    Result<P2PClient::Settings> settings = connection_settings(target, cli_);
    if (!settings) return {};
    settings->timeout = completion_timeout;
    const auto client = P2PClient::make(loop, *std::move(settings));
    if (!client) return {};
    if (kind == ValueKind::node) return column(**client, node_list, "/cluster/nodes");
    if (kind == ValueKind::label) return labels(**client);
    if (kind == ValueKind::condition) return fact_keys(**client);
    if (kind == ValueKind::service) return column(**client, service_list, "/services");
    if (kind == ValueKind::method) return column(**client, method_list, "/methods");
    if (kind == ValueKind::token) return column(**client, token_list, "/admin/join-tokens");
    if (kind == ValueKind::variable) return column(**client, var_list, "/vars");
    if (kind == ValueKind::user) return column(**client, user_list, "/admin/users");
    return kind == ValueKind::parameter ? parameters(**client, of) : std::vector<std::string>();
  }
  static std::vector<std::string> column(P2PClient& client, const ListLayout& layout, const char* path) {
    std::vector<std::string> names;
    if (const Result<Value> document = fetch_list(client, QueryBuilder(path), layout))
      for (const Value& row : (*document)[layout.member].as_array()) names.push_back(row_name(layout, row));
    return names;
  }
  static std::vector<std::string> labels(P2PClient& client) {
    std::set<std::string> pairs;
    if (const Result<Value> document = fetch_list(client, QueryBuilder("/cluster/nodes"), node_list))
      for (const Value& row : (*document)["nodes"].as_array())
        for (const auto& [key, value] : read_labels(row["labels"]).value_or(Labels()))
          pairs.insert(std::string(key).append("=").append(value));
    return {pairs.begin(), pairs.end()};
  }
  static std::vector<std::string> fact_keys(P2PClient& client) {
    std::vector<std::string> keys;
    const Result<Value> document = client.get("/cluster/facts/keys");
    if (document && (*document)["keys"].is_array())
      for (const Value& row : (*document)["keys"].as_array()) keys.push_back(cell_text(row["key"]) + '=');
    return keys;
  }
  static std::vector<std::string> parameters(P2PClient& client, const std::string& method) {
    std::vector<std::string> names;
    const Result<MethodPath> path = MethodPath::parse(method);
    if (!path) return names;
    const Result<Value> document = client.get("/methods/" + path->text());
    if (document && (*document)["params_schema"]["properties"].is_object())
      for (const auto& [name, rules] : (*document)["params_schema"]["properties"].as_object())
        names.push_back(name);
    return names;
  }

  /// One file for each node and kind of name.
  std::string cache_file(const std::string& coord, ValueKind kind) const {
    if (cli_.environment.cache_dir.empty()) return {};
    const std::string key = coord + '\n' + std::to_string(static_cast<int>(kind));
    return cli_.environment.cache_dir + "/names-" + hex(as_text(sha256(key))).substr(0, 16);
  }
  std::optional<std::vector<std::string>> cached_names(const std::string& file) const {
    struct stat facts{};
    if (file.empty() || ::stat(file.c_str(), &facts) != 0) return std::nullopt;
    const auto age = cli_.clock.wall() - std::chrono::system_clock::from_time_t(facts.st_mtime);
    if (age > cache_lifetime || age < -cache_lifetime) return std::nullopt;
    const Result<std::string> text = read_file_or_stdin(file, cache_limit);
    if (!text) return std::nullopt;
    const std::vector<std::string_view> lines = split_text(*text, '\n');
    return std::vector<std::string>(lines.begin(), lines.end());
  }
  static void store(const std::string& file, const std::vector<std::string>& names) {
    if (file.empty() || names.empty()) return;
    std::string text;
    for (const std::string& name : names) text += name + '\n';
    (void)write_secret_file(file, text);  // without the cache, every completion sends a request
  }

  CliContext& cli_;
  Invocation args_;
};

/// `words`: the command line so far; its --coord, --context and token are used.
NameSource live_names(const std::vector<std::string>& words, CliContext& cli) {
  const auto live = std::make_shared<LiveNames>(words, cli);
  return [live](ValueKind kind, const std::string& of) { return live->names(kind, of); };
}

constexpr std::string_view bash = R"(# p2p_admin in bash:  source <(p2p_admin completions bash)
_p2p_admin() {
  local IFS=$'\n'
  COMPREPLY=($("$1" __complete bash -- "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null))
  if [[ ${#COMPREPLY[@]} -eq 1 && ${COMPREPLY[0]} == *= ]]; then compopt -o nospace; fi
}
complete -o default -F _p2p_admin p2p_admin
)";

constexpr std::string_view zsh = R"(#compdef p2p_admin
# p2p_admin in zsh:  source <(p2p_admin completions zsh)
_p2p_admin() {
  local -a found
  found=("${(@f)$("${words[1]}" __complete zsh -- "${(@)words[2,CURRENT]}" 2>/dev/null)}")
  compadd -S '' -- "${(M)found[@]:#*=}"
  compadd -- "${found[@]:#(*=|)}"
}
compdef _p2p_admin p2p_admin
)";

constexpr std::string_view fish = R"(# p2p_admin in fish:  p2p_admin completions fish | source
function __p2p_admin_complete
    set -l line (commandline -opc) (commandline -ct)
    $line[1] __complete fish -- $line[2..-1] 2>/dev/null
end
complete -c p2p_admin -f -a '(__p2p_admin_complete)'
)";

Result<int> show_completions(const Invocation& args, CliContext& cli) {
  const std::string shell = args.text("SHELL");
  cli.terminal.out(shell == "bash" ? bash : shell == "zsh" ? zsh : fish);
  return 0;
}

}  // namespace

Command completions_command() {
  return {.name = "completions",
          .purpose = "print the completion script for bash, zsh or fish",
          .run = &show_completions,
          .arguments = {{.name = "SHELL",
                         .purpose = "bash, zsh or fish",
                         .required = true,
                         .choices = "bash|zsh|fish"}},
          .examples = {"source <(p2p_admin completions bash)"}};
}

int run_completion(const std::vector<std::string>& words, CliContext& cli) {
  if (words.size() < 4 || words[2] != "--") return exit_usage;
  const std::vector<std::string> line(words.begin() + 3, words.end());
  for (const Candidate& candidate : complete(line, live_names(line, cli))) {
    const bool described = words[1] == "fish" && !candidate.purpose.empty();
    cli.terminal.out(candidate.text + (described ? '\t' + std::string(candidate.purpose) : "") + '\n');
  }
  return 0;
}

}  // namespace p2p
