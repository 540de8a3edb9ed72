#include "archive/folder_tar_manifest.hpp"

#include "archive/tar_input.hpp"
#include "base/json/json.hpp"

namespace p2p {

Result<TarManifest> TarManifest::parse(std::string_view text) {
  constexpr json::Limits limits{.depth = 8, .values = 1000, .string = 1024};
  const auto unreadable = [] { return damaged_archive("its manifest cannot be read"); };
  const Result<Value> given = json::parse(text, limits);
  if (!given || !given->is_object()) return unreadable();
  for (const char* const name : {"service", "node", "version", "time"})
    if (!(*given)[name].is_string()) return unreadable();
  return TarManifest{.service = (*given)["service"].as_string(),
                     .node = (*given)["node"].as_string(),
                     .version = (*given)["version"].as_string(),
                     .time = (*given)["time"].as_string(),
                     .is_live = (*given)["live"] == Value(true)};
}

Value TarManifest::to_value() const {
  return Value{{"service", service}, {"node", node}, {"version", version}, {"time", time}, {"live", is_live}};
}

void TarDigest::add(std::string_view piece) {
  if (rest_.size() > 2 * lag) {
    const std::size_t size = rest_.size() - lag;
    sum_.add(std::string_view(rest_).substr(0, size));
    rest_.erase(0, size);
    summed_ += size;
  }
  rest_ += piece;
}

std::optional<std::string> TarDigest::finish(std::uint64_t position) {
  if (position < summed_ || position - summed_ > rest_.size()) return std::nullopt;
  return hex(as_text(sum_.add(std::string_view(rest_).substr(0, position - summed_)).finish())) + '\n';
}

}  // namespace p2p
