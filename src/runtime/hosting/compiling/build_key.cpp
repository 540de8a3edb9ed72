#include "hosting/compiling/build_key.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <system_error>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/files/unique_fd.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

/// Adds the bytes it reads to `total`. A source may include any path: reading a device or pipe might never
/// end, and files in /proc are longer than their size says, so the bytes are counted while reading.
HostingResult<Digest> digest_of_file(const std::string& path, std::size_t& total) {
  const auto failure = [&](const std::string& why) { return failed_step("compile", path + ' ' + why); };
  const auto unreadable = [&] {
    return failure("cannot be read: " + std::generic_category().message(errno));
  };
  const UniqueFd file(::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC));
  if (!file && errno == ENOENT)
    return failure("is included by the service, but was removed during compilation");
  struct stat facts{};
  if (!file || ::fstat(file.get(), &facts) != 0) return unreadable();
  if (!S_ISREG(facts.st_mode)) return failure("is not a regular file; a service cannot include it");
  Sha256 sum;
  std::array<char, 65536> piece;
  for (std::size_t size = 0;;) {
    const ssize_t got = ::read(file.get(), piece.data(), piece.size());
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return unreadable();
    if (got == 0) return sum.finish();
    size += static_cast<std::size_t>(got);
    total += static_cast<std::size_t>(got);
    if (size > max_dependency_size) return failure("is larger than 64 MiB; a service cannot include it");
    if (total > max_dependencies_size)
      return failure(
          "makes the included files larger than 512 MiB in total, the limit for a service; include fewer or "
          "smaller files");
    sum.add({piece.data(), static_cast<std::size_t>(got)});
  }
}

/// Preceded by its length, so that different lists of texts cannot give the same bytes.
void add_to_digest(Sha256& sum, std::string_view text) {
  sum.add(std::to_string(text.size())).add(":").add(text);
}

void add_to_digest(Sha256& sum, const std::vector<std::string>& texts) {
  add_to_digest(sum, std::to_string(texts.size()));
  for (const std::string& text : texts) add_to_digest(sum, text);
}

void add_to_digest(Sha256& sum, const BuildInputs& base) {
  add_to_digest(sum, base.compiler);
  add_to_digest(sum, base.flags);
  add_to_digest(sum, base.sdk);
}

std::string hex_digest(Sha256& sum) {
  const Digest digest = sum.finish();
  return hex(as_text(digest));
}

}  // namespace

std::vector<std::string> parse_dependencies(std::string_view rule) {
  std::vector<std::string> names;
  std::string name;
  const auto end_name = [&] {
    if (!name.empty() && !name.ends_with(':')) names.push_back(name);
    name.clear();
  };
  for (std::size_t i = 0; i < rule.size(); ++i) {
    const char c = rule[i], next = i + 1 < rule.size() ? rule[i + 1] : '\0';
    const bool line_goes_on = c == '\\' && next == '\n';
    const bool escaped =
        (c == '\\' && (next == ' ' || next == '#' || next == '\\')) || (c == '$' && next == '$');
    if (escaped)
      name += next;
    else if (line_goes_on || c == ' ' || c == '\n' || c == '\t')
      end_name();
    else
      name += c;
    if (escaped || line_goes_on) ++i;
  }
  end_name();
  std::sort(names.begin(), names.end());
  names.erase(std::unique(names.begin(), names.end()), names.end());
  return names;
}

HostingResult<std::string> build_key(const BuildInputs& base, const std::vector<std::string>& sources,
                                     const Snapshot& snapshot, const std::vector<std::string>& dependencies) {
  Sha256 sum;
  std::size_t total = 0;
  add_to_digest(sum, base);
  add_to_digest(sum, sources);
  for (const std::string& name : dependencies) {
    add_to_digest(sum, name);
    if (!name.starts_with('/')) {
      const Snapshot::File* file =
          snapshot.find(name.starts_with("./") ? std::string_view(name).substr(2) : name);
      if (file == nullptr) return failed_step("compile", name + " is not among the service's files");
      add_to_digest(sum, file->bytes);
      continue;
    }
    const auto digest = digest_of_file(name, total);
    if (!digest) return failed_step(digest.error());
    sum.add(as_text(*digest));
  }
  return hex_digest(sum);
}

std::string snapshot_key(const BuildInputs& base, const Snapshot& snapshot) {
  Sha256 sum;
  add_to_digest(sum, base);
  for (const Snapshot::File& file : snapshot.files()) {
    add_to_digest(sum, file.path);
    add_to_digest(sum, file.bytes);
  }
  return hex_digest(sum);
}

std::string digest_of_tree(const std::string& folder) {
  std::vector<std::string> files;
  std::error_code error;
  for (fs::recursive_directory_iterator it(folder, error), end; !error && it != end; it.increment(error))
    if (it->is_regular_file(error)) files.push_back(it->path().string());
  std::sort(files.begin(), files.end());
  Sha256 sum;
  std::size_t total = 0;
  for (const std::string& file : files) {
    add_to_digest(sum, file.substr(folder.size()));
    if (const auto digest = digest_of_file(file, total)) sum.add(as_text(*digest));
  }
  return hex_digest(sum);
}

}  // namespace p2p
