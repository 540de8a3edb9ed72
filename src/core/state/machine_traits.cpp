#include "state/machine_traits.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "base/json/json.hpp"
#include "base/text/trimmed.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_trait_bytes = 255, max_hardware = 64;

std::string traits_file(std::string_view node_id) { return "tls/node-" + std::string(node_id) + ".machine"; }

/// Empty when the file cannot be read.
std::string trait_in(const std::filesystem::path& path) {
  const UniqueFd file(::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  if (!file) return {};
  const std::string text = read_at(file.get(), 0, max_trait_bytes, path.native()).value_or("");
  return std::string(trimmed(text, " \n"));
}

std::vector<std::string> hardware_ids(const std::filesystem::path& root) {
  constexpr std::string_view follows_ip_address = "42:01:";  // Google Cloud derives the MAC address from it
  std::vector<std::string> ids{trait_in(root / "sys/class/dmi/id/product_uuid")};  // readable by root only
  std::error_code error, ignored;
  // A container sees the hardware of its current host, and may be moved to another one with its volume.
  for (const char* marker : {".dockerenv", "run/.containerenv", "var/run/secrets/kubernetes.io"})
    if (std::filesystem::exists(root / marker, ignored)) return {};
  bool has_card = false;
  for (std::filesystem::directory_iterator at(root / "sys/class/net", error), end; !error && at != end;
       at.increment(error)) {
    const bool is_card = std::filesystem::exists(at->path() / "device", ignored);
    has_card = has_card || is_card;
    if (is_card && trait_in(at->path() / "addr_assign_type") == "0")
      ids.push_back(trait_in(at->path() / "address"));
  }
  if (!has_card) return {};  // a container of another kind
  std::erase_if(ids, [&](const std::string& id) { return id.empty() || id.starts_with(follows_ip_address); });
  std::ranges::sort(ids);
  ids.resize(std::min(ids.size(), max_hardware));
  return ids;
}

std::string directory_identity(const std::filesystem::path& path) {
  struct statx facts{};
  // Without a creation time the file system is probably one whose inode numbers do not last either.
  if (::statx(AT_FDCWD, path.c_str(), 0, STATX_INO | STATX_BTIME, &facts) != 0 ||
      (facts.stx_mask & STATX_BTIME) == 0)
    return {};
  return std::to_string(facts.stx_ino) + '@' + std::to_string(facts.stx_btime.tv_sec);
}

}  // namespace

std::string host_name() {
  std::array<char, 256> name{};  // the last byte stays 0
  return ::gethostname(name.data(), name.size() - 1) == 0 ? name.data() : "";
}

MachineTraits MachineTraits::detect(const StateDir& state, std::string address,
                                    const std::filesystem::path& root) {
  return {.hostname = host_name(),
          .address = std::move(address),
          .machine_id = trait_in(root / "etc/machine-id"),
          .directory = directory_identity(state.path()),
          .hardware = hardware_ids(root)};
}

std::string MachineTraits::difference(const MachineTraits& now) const {
  const auto differs = [&](std::string MachineTraits::* trait) {
    return !(this->*trait).empty() && !(now.*trait).empty() && this->*trait != now.*trait;
  };
  if (!hardware.empty() && !now.hardware.empty() &&
      std::ranges::find_first_of(hardware, now.hardware) == hardware.end())
    return "other hardware";
  const std::string place = differs(&MachineTraits::address)    ? "another address"
                            : differs(&MachineTraits::hostname) ? "another host name"
                                                                : "";
  if (place.empty()) return {};
  if (differs(&MachineTraits::machine_id)) return "another machine id and " + place;
  return differs(&MachineTraits::directory) ? "copied files and " + place : "";
}

Result<std::optional<MachineTraits>> read_machine_traits(const StateDir& state, std::string_view node_id) {
  const std::string name = traits_file(node_id);
  const Result<Secret> text = state.read(name);
  if (!text && text.error().code() == Errc::not_found) return std::optional<MachineTraits>();
  if (!text) return fail(text.error());
  const Result<Value> document = json::parse(text->reveal(), {.depth = 3, .values = 4 * max_hardware});
  if (!document || !(*document)["hardware"].is_array())
    return fail(Errc::unavailable, (state.path() / name).native() +
                                       ": is damaged; this file detects copies of the state directory, so "
                                       "delete it if this is the machine that joined");
  const auto trait = [](const Value& value) { return value.is_string() ? value.as_string() : std::string(); };
  MachineTraits traits{trait((*document)["hostname"]), trait((*document)["address"]),
                       trait((*document)["machine_id"]), trait((*document)["directory"])};
  for (const Value& id : (*document)["hardware"].as_array()) traits.hardware.push_back(trait(id));
  return traits;
}

Result<void> write_machine_traits(const StateDir& state, std::string_view node_id,
                                  const MachineTraits& traits) {
  Value hardware = Value::array();
  for (const std::string& id : traits.hardware) hardware.push_back(id);
  return state.write(traits_file(node_id), json::dump(Value{{"hostname", traits.hostname},
                                                            {"address", traits.address},
                                                            {"machine_id", traits.machine_id},
                                                            {"directory", traits.directory},
                                                            {"hardware", std::move(hardware)}}) +
                                               '\n');
}

}  // namespace p2p
