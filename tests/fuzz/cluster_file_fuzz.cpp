// Any cluster.toml is read or refused, and a byte order mark and CRLF make no difference.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>

#include "cli/commands/apply/cluster_file.hpp"

namespace {

/// Reading such a file would pack any folder of this machine.
bool names_a_folder(const p2p::TomlNode& node) {
  return node.key == "folder" || std::ranges::any_of(node.members, names_a_folder);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace p2p;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  if (text.contains('\r') || text.starts_with("\xEF\xBB\xBF")) return -1;
  if (const Result<TomlNode> root = read_toml(text, {}); root && names_a_folder(*root)) return -1;
  std::string windows = "\xEF\xBB\xBF";
  for (const char each : text) windows += each == '\n' ? std::string("\r\n") : std::string(1, each);

  Terminal terminal(Terminal::Info{});
  const ClientEnvironment environment;
  const SystemClock clock;
  CliContext cli{terminal, environment, clock};
  const Result<ClusterDescription> plain = ClusterDescription::read(text, {}, cli),
                                   other = ClusterDescription::read(windows, {}, cli);
  if (plain.has_value() != other.has_value()) std::abort();
  if (!plain && plain.error().detail()["line"] != other.error().detail()["line"]) std::abort();
  return 0;
}
