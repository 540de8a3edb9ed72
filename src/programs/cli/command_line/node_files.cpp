#include "cli/command_line/node_files.hpp"

#include <algorithm>

#include "bridge/node_names.hpp"
#include "cli/connection/secret_file.hpp"

namespace p2p {

Result<std::vector<std::string>> parse_node_file(std::string_view bytes) {
  if (is_utf16(bytes) || bytes.contains('\0'))
    return fail(Errc::invalid_params, "is UTF-16 or binary; save it as UTF-8");
  std::vector<std::string> names;
  while (!bytes.empty()) {
    const std::string_view line = bytes.substr(0, bytes.find_first_of("\r\n"));
    bytes.remove_prefix(std::min(bytes.size(), line.size() + 1));
    for (std::string& name : split_node_names(line.substr(0, line.find('#')), ", \t")) {
      if (name == "!")
        return fail(Errc::invalid_params, "has a ! without a name; write !NAME without a space");
      names.push_back(std::move(name));
    }
  }
  if (names.empty()) return fail(Errc::invalid_params, "lists no node; write one name on each line");
  return names;
}

Result<std::vector<std::string>> with_node_files(const std::vector<std::string>& given,
                                                 const std::string& option) {
  constexpr std::size_t max_bytes = std::size_t{1024} * 1024;
  std::vector<std::string> terms;
  for (const std::string& term : given) {
    const bool excludes = term.starts_with("!@");
    if (!excludes && !term.starts_with('@')) {
      terms.push_back(term);
      continue;
    }
    const auto refuse = [&](const std::string& why) {
      return fail(Errc::invalid_params, option + ' ' + term + ": " + why);
    };
    const std::string path = term.substr(excludes ? 2 : 1);
    if (path.empty() || path == "-") return refuse("expected the name of a file, as in @hosts.txt");
    const Result<std::string> bytes = read_file_or_stdin(path, max_bytes);
    if (!bytes) return fail(Errc::invalid_params, option + ": " + bytes.error().message());
    const Result<std::vector<std::string>> names = parse_node_file(*bytes);
    if (!names) return refuse(names.error().message());
    for (const std::string& name : *names) {
      if (excludes && name.starts_with('!')) return refuse("has exclusions of its own; remove their !");
      terms.push_back(excludes ? '!' + name : name);
    }
  }
  return terms;
}

Result<void> expand_node_files(Invocation& args) {
  Result<std::vector<std::string>> terms = with_node_files(args.values_of("node"), "--node");
  if (!terms) return fail(terms.error());
  if (!terms->empty()) args.set_values("node", *std::move(terms));
  return {};
}

}  // namespace p2p
