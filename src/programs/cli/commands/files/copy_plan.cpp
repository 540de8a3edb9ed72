#include "cli/commands/files/copy_plan.hpp"

#include <algorithm>
#include <set>

#include "files/file_names.hpp"

namespace p2p {
namespace {

struct CopyOperand {
  bool is_remote = false;
  std::string node, path;
};

/// As with scp, a colon before the first slash marks a remote path.
CopyOperand read_copy_operand(const std::string& word) {
  const std::size_t colon = word.find(':');
  if (colon == word.npos || word.find('/') < colon) return {false, {}, word};
  return {true, word.substr(0, colon), colon + 1 == word.size() ? "." : word.substr(colon + 1)};
}

std::unexpected<Error> wrong_copy(const std::string& message, std::string_view hint) {
  return fail(Errc::invalid_params, "cp: " + message, Value{{"hint", hint}});
}

Result<void> check_operands(const std::vector<CopyOperand>& sources, const CopyOperand& target) {
  std::set<std::string> names;
  for (const CopyOperand& source : sources) {
    if (source.is_remote == target.is_remote)
      return wrong_copy(
          target.is_remote
              ? "a source and the target are both on the nodes; one side must be on this machine"
              : "a source and the target are both on this machine; one side must be on the nodes",
          "write a path on the nodes as :PATH, and a local name with a colon as ./NAME");
    if (source.node != sources[0].node)
      return wrong_copy("the sources name different nodes",
                        "write each source as :PATH, and select the nodes with --node");
    if (source.path.empty() || target.path.empty())
      return wrong_copy("a path is empty", "write . for the current folder");
    if (!means_contents(source.path) && !names.insert(name_of_path(source.path)).second)
      return wrong_copy("two sources have the name " + shown_bytes(name_of_path(source.path)),
                        "copy them to different folders");
  }
  return {};
}

Result<void> plan_upload(const Invocation& args, const std::vector<CopyOperand>& sources,
                         const CopyOperand& target, CopyPlan& plan) {
  plan.request = {.to = target.path,
                  .owner = args.text("owner"),
                  .mode = args.text("mode"),
                  .is_dry_run = plan.is_dry_run,
                  .wants_diff = args.has("diff"),
                  .follows_links = args.has("follow-links"),
                  .is_literal = args.has("literal"),
                  .is_in_place = args.has("in-place"),
                  .keeps_backup = args.has("backup"),
                  .validate = args.text("validate")};
  if (sources.size() > 1 || means_contents(target.path)) plan.request.kind = CopyTarget::Kind::folder;
  for (const CopyOperand& source : sources) {
    if (source.path == "-") {
      if (plan.request.kind == CopyTarget::Kind::folder)
        return wrong_copy(sources.size() > 1
                              ? "standard input (-) must be the only source"
                              : "standard input (-) has no name, so the target must be a file, not a folder",
                          "for example: p2p_admin cp - :/etc/motd");
      plan.request.kind = CopyTarget::Kind::file;
      plan.sources.push_back({"stdin", STDIN_FILENO});
    } else if (struct stat facts{}; ::stat(source.path.c_str(), &facts) == 0) {
      plan.sources.push_back({source.path});
    } else {
      return fail(Errc::invalid_params, file_failure(source.path, "reading").error().message());
    }
  }
  return {};
}

Result<void> plan_download(const Invocation& args, const std::vector<CopyOperand>& sources,
                           const CopyOperand& target, CopyPlan& plan) {
  for (const CopyOperand& source : sources) plan.request.from.push_back(source.path);
  const bool may_be_many = sources.size() > 1 || has_wildcard(name_of_path(sources[0].path));
  if (target.path == "-") {
    plan.direction = CopyPlan::Direction::to_stdout;
    for (const std::string option : {"follow-links", "in-place", "backup", "validate"})
      if (args.has(option))
        return wrong_copy("--" + option + " cannot be used when the target is standard output (-)",
                          "copy to a file instead");
    if (sources.size() > 1 || plan.is_dry_run || args.has("diff") || args.has("owner") || args.has("mode"))
      return wrong_copy(
          sources.size() > 1
              ? "only one file can be copied to standard output (-)"
              : "--dry-run, --diff, --owner and --mode cannot be used when the target is standard output (-)",
          "copy to a folder instead");
    return {};
  }
  const Result<WantedAttributes> attributes = WantedAttributes::read(args.text("owner"), args.text("mode"));
  if (!attributes) return fail(attributes.error());
  const bool is_folder = may_be_many || means_contents(target.path) || ConfinedFolder::open(target.path);
  const bool follows_links = args.has("follow-links");
  if (follows_links && is_folder)
    return wrong_copy("--follow-links cannot be used to fetch into a folder, where a node can create links",
                      "name one file as the target");
  const auto other_kind = plan.node.empty() || follows_links ? CopyTarget::Kind::file : CopyTarget::Kind::any;
  plan.direction = CopyPlan::Direction::from_nodes;
  plan.has_node_folders = is_folder && plan.node.empty();
  plan.local = {.target = {target.path,
                           is_folder ? CopyTarget::Kind::folder : other_kind,
                           {},
                           plan.request.from,
                           follows_links,
                           args.has("literal")},
                .attributes = *attributes,
                .umask = ::umask(0),
                .is_dry_run = plan.is_dry_run,
                .wants_diff = args.has("diff"),
                .is_in_place = args.has("in-place"),
                .keeps_backup = args.has("backup"),
                .validation = {args.text("validate")}};
  (void)::umask(plan.local.umask);
  for (char** variable = environ; *variable != nullptr; ++variable)
    plan.local.validation.environment.emplace_back(*variable);
  for (const std::string& path : plan.request.from)
    if (names_other_home(path) && !path.contains('/'))
      return wrong_copy(":~USER cannot be a source",
                        "write :~USER/ to copy the contents of the home directory, or :./~NAME for a file "
                        "with such a name");
  if (std::ranges::count(plan.request.from, "~") > 0)
    return wrong_copy(
        ":~ cannot be a source: the copy would be named after the node's home directory, whose name is not "
        "known on this machine",
        "write :~/ to copy the contents of the home directory, or give its full path");
  return {};
}

}  // namespace

Result<CopyPlan> read_copy_plan(const Invocation& args) {
  std::vector<CopyOperand> sources;
  for (const std::string& word : args.all("PATH")) sources.push_back(read_copy_operand(word));
  if (sources.size() < 2)
    return wrong_copy("expected a source and a target", args.has("node")
                                                            ? "p2p_admin cp FILE :/FOLDER/"
                                                            : "p2p_admin cp FILE :/FOLDER/ --node NODE");
  const CopyOperand target = sources.back();
  sources.pop_back();
  if (auto checked = check_operands(sources, target); !checked) return fail(checked.error());
  if (auto mode = WantedAttributes::read({}, args.text("mode")); !mode) return fail(mode.error());
  if (args.has("validate") && !args.text("validate").contains("%s"))
    return wrong_copy("--validate: the command lacks %s, which stands for the new file",
                      "for example: --validate 'visudo -cf %s'");
  CopyPlan plan{.node = target.is_remote ? target.node : sources[0].node, .is_dry_run = args.has("dry-run")};
  const Result<void> planned = target.is_remote ? plan_upload(args, sources, target, plan)
                                                : plan_download(args, sources, target, plan);
  if (!planned) return fail(planned.error());
  return plan;
}

}  // namespace p2p
