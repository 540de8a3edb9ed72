// ansible init: writes the inventory file with which Ansible runs playbooks through the cluster.
#include <filesystem>

#include <fmt/format.h>

#include "base/files/read_text.hpp"
#include "base/files/staged_file.hpp"
#include "base/json/json.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/connection/node_session.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/lists.hpp"
#include "state/ownership.hpp"

namespace p2p {
namespace {

/// A JSON string is a YAML string too. Without `context` and `coord`, the plugin finds the cluster as the command line does.
std::string ansible_inventory_text(const Invocation& args, const NodeSession& session) {
  std::string text =
      "# The machines of a p2p_admin cluster. List all options with:\n"
      "#   ansible-doc -t inventory p2p_admin.cluster.nodes\n"
      "plugin: p2p_admin.cluster.nodes\n";
  if (!session.context().empty()) text += "context: " + json::dump(Value(session.context())) + '\n';
  if (args.has("coord")) text += "coord: " + json::dump(Value(args.text("coord"))) + '\n';
  return text;
}

/// Ansible ignores an inventory file with another name.
bool is_ansible_inventory_name(const std::string& name) {
  const std::string dotted = '.' + name;
  return dotted.ends_with(".p2p.yml") || dotted.ends_with(".p2p.yaml");
}

/// The collection is beside the program in a build tree, and under its prefix when it is installed.
std::string how_ansible_finds_collection() {
  std::error_code error;
  const std::filesystem::path folder = std::filesystem::read_symlink("/proc/self/exe", error).parent_path();
  for (const std::filesystem::path& prefix : {folder, folder.parent_path()}) {
    const std::filesystem::path collections = prefix / "share/ansible/collections";
    if (!std::filesystem::exists(collections / "ansible_collections/p2p_admin/cluster/plugins", error))
      continue;
    if (prefix == "/usr")
      return fmt::format(
          "Ansible finds the collection p2p_admin.cluster in {}.\nIf you have set collections_path or "
          "ANSIBLE_COLLECTIONS_PATH, add that folder to it.\n",
          collections.string());
    return fmt::format(
        "Tell Ansible where the collection p2p_admin.cluster is, or add that folder to collections_path in "
        "ansible.cfg:\n  export "
        "ANSIBLE_COLLECTIONS_PATH={}:~/.ansible/collections:/usr/share/ansible/collections\n",
        shell_quote(collections.string()));
  }
  return "The collection p2p_admin.cluster is not installed with this program. Install it from the git "
         "repository of p2p_admin:\n  ansible-galaxy collection install 'git+REPOSITORY_URL#sdk/ansible'\n";
}

Result<int> init_ansible(const Invocation& args, CliContext& cli, NodeSession& session) {
  const std::filesystem::path file = args.text("FILE", "p2p.yml");
  if (!is_ansible_inventory_name(file.filename()))
    return fail(Errc::invalid_params,
                file.string() +
                    ": Ansible would not recognise this name; use p2p.yml or a name that ends "
                    "with .p2p.yml");
  const Result<Value> nodes = fetch_list(session.client(), QueryBuilder("/cluster/nodes"), node_list);
  if (!nodes) return fail(nodes.error());
  const std::string text = ansible_inventory_text(args, session);
  const bool is_unchanged = read_text(file.string()) == text;
  const Result<void> written =
      is_unchanged ? Result<void>()
                   : write_atomically(file, text, {.mode = 0644, .may_replace = args.has("force")});
  if (!written && written.error().code() == Errc::conflict)
    return fail(Errc::conflict,
                file.string() + " already exists with other contents; to replace it, add --force");
  if (!written) return fail(written.error());
  const std::string name = shell_quote(file.string());
  cli.terminal.out(fmt::format("{} {}; it lists the {} of the cluster at {}\n", name,
                               is_unchanged ? "is up to date" : "was written",
                               quantity((*nodes)["nodes"].size(), "machine"), session.address()));
  cli.terminal.out(how_ansible_finds_collection());
  cli.terminal.out(fmt::format("Try it:\n  ansible -i {} all -m ping\n", name));
  return 0;
}

}  // namespace

Command ansible_command() {
  const Command init{
      .name = "init",
      .purpose = "write an Ansible inventory file that lists the machines of the cluster",
      .run = &connected<init_ansible>,
      .arguments = {{.name = "FILE",
                     .purpose = "the file to write: p2p.yml (the default), or a name that ends with .p2p.yml",
                     .value_kind = ValueKind::file}},
      .options = {{.names = "--force", .purpose = "replace the file if it exists"}},
      .option_sets = message_options | connection_options,
      .examples = {"p2p_admin ansible init", "p2p_admin ansible init prod.p2p.yml --context prod"},
      .description =
          "The file names the current context and contains no secret. Ansible asks the cluster for its "
          "machines at each run, and reaches them through the cluster instead of SSH:\n"
          "  ansible-playbook -i p2p.yml site.yml --check --diff\n"
          "The command also prints how Ansible finds the collection p2p_admin.cluster, which has the "
          "plugins."};
  return {.name = "ansible",
          .purpose = "prepare Ansible to run playbooks through the cluster (init)",
          .examples = {"p2p_admin ansible init"},
          .subcommands = {init}};
}

}  // namespace p2p
