// The facts local.*, from the JSON files in the folder facts.d. A bad file leaves only its own facts stale.
#include <algorithm>
#include <cerrno>
#include <set>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "base/files/unique_fd.hpp"
#include "base/json/json.hpp"
#include "base/text/text_encoding.hpp"
#include "facts/collector.hpp"

namespace p2p {
namespace {

// These limits keep the facts of a machine well below FactSet::max_bytes.
constexpr std::size_t max_local_files = 200;
constexpr std::size_t max_local_file_bytes = 64 * 1024UL;
constexpr std::size_t max_local_bytes = 256 * 1024UL;  // of the keys and values of all files
constexpr json::Limits local_limits{.depth = 16, .values = 5000};

bool is_list_of_scalars(const Value& value) {
  return value.is_array() && std::ranges::none_of(value.as_array(), [](const Value& item) {
           return item.is_null() || item.is_array() || item.is_object();
         });
}

/// The members of objects, and the items of other lists than those of scalars, become parts of the key.
Result<void> add_flattened(const std::string& key, const Value& value, FactMap& facts) {
  if (key.size() > FactSet::max_key)
    return fail(Errc::too_large, fmt::format("a key is longer than {} bytes", FactSet::max_key));
  if (!value.is_object() && (!value.is_array() || is_list_of_scalars(value))) {
    if (value.is_null() || facts.emplace(key, value).second) return {};
    return fail(Errc::invalid_params, "two values have the key " + key);
  }
  for (std::size_t i = 0; i < value.size(); ++i) {
    const bool is_member = value.is_object();
    const std::string name = is_member ? fact_key_part(value.as_object()[i].first) : std::to_string(i);
    if (auto added =
            add_flattened(key + '.' + name, is_member ? value.as_object()[i].second : value[i], facts);
        !added)
      return added;
  }
  return {};
}

Result<std::string> read_local_file(const std::filesystem::path& path) {
  const UniqueFd file(::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC));
  struct stat about{};
  if (!file || ::fstat(file.get(), &about) != 0) return system_failure(path.native(), "open");
  if (!S_ISREG(about.st_mode)) return fail(Errc::invalid_params, path.native() + ": not a regular file");
  return read_at(file.get(), 0, max_local_file_bytes + 1, path.native());
}

/// `bytes`: the size of the facts so far.
Result<void> add_local_file(const std::filesystem::path& path, const std::string& group, FactMap& all,
                            std::size_t& bytes) {
  const auto refuse = [&](const std::string& why) {
    return fail(Errc::invalid_params, path.native() + ": " + why);
  };
  const Result<std::string> text = read_local_file(path);
  if (!text) return fail(text.error());
  Result<FactMap> facts = local_facts_in(*text, group);
  const Result<FactSetPtr> set = facts ? FactSet::make(*facts) : fail(facts.error());
  if (!set) return refuse(set.error().message());
  if (bytes + (*set)->text().size() > max_local_bytes)
    return refuse(
        fmt::format("with this file, the facts from the folder facts.dir exceed the limit of {} KiB in "
                    "total; shorten or remove some of its files",
                    max_local_bytes / 1024));
  for (const auto& [key, value] : *facts)
    if (all.contains(key)) return refuse("another file has the key " + key + " too");
  bytes += (*set)->text().size();
  all.merge(*facts);
  return {};
}

/// Whoever can write to the folder could link to a file that only the node may read, and so publish it.
Result<std::set<std::filesystem::path>> local_files_in(const std::filesystem::path& folder) {
  std::set<std::filesystem::path> files;
  struct stat about{};
  if (::stat(folder.c_str(), &about) != 0) {
    if (errno == ENOENT) return files;
    return system_failure(folder.native(), "stat");
  }
  if ((about.st_uid != 0 && about.st_uid != ::geteuid()) || (about.st_mode & S_IWOTH) != 0)
    return fail(
        Errc::forbidden,
        folder.native() + ": must be owned by the node's user or root, and must not be writable by others");
  std::error_code error;
  for (std::filesystem::directory_iterator at(folder, error), end; !error && at != end; at.increment(error)) {
    if (at->path().extension() == ".json" && !at->path().filename().native().starts_with('.'))
      files.insert(at->path());
    if (files.size() > max_local_files)
      return fail(Errc::too_large,
                  fmt::format("{}: has more than {} JSON files", folder.native(), max_local_files));
  }
  if (error) return fail(Errc::unavailable, folder.native() + ": " + error.message());
  return files;
}

Result<Collected> collect_local(const std::filesystem::path& folder) {
  const auto files = local_files_in(folder);
  if (!files) return fail(files.error());
  Collected found;
  std::size_t bytes = 0;
  for (const std::filesystem::path& path : *files) {
    const std::string group = "local." + fact_key_part(path.stem().native());
    if (const Result<void> added = add_local_file(path, group, found.facts, bytes); !added)
      found.stale[group] = added.error().message();
  }
  return found;
}

}  // namespace

Result<FactMap> local_facts_in(std::string_view text, const std::string& group) {
  if (text.size() > max_local_file_bytes)
    return fail(Errc::too_large, fmt::format("larger than {} KiB", max_local_file_bytes / 1024));
  if (is_utf16(text)) return fail(Errc::parse_error, "the file is UTF-16; save it as UTF-8");
  const Result<Value> document = json::parse(without_byte_order_mark(text), local_limits);
  if (!document) return fail(document.error());
  FactMap facts;
  if (auto added = add_flattened(group, *document, facts); !added) return fail(std::move(added.error()));
  return facts;
}

Collector local_collector(const CollectorSettings& settings) {
  return {{"local"}, [folder = settings.local_folder](const CollectOrder&) { return collect_local(folder); }};
}

}  // namespace p2p
