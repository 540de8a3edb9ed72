#include "hosting/compiling/sdk_header.hpp"

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <functional>
#include <optional>

#include <sys/stat.h>

#include "base/files/read_text.hpp"
#include "base/files/staged_file.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view source_text = "#include <p2p/service.hpp>\n";
constexpr std::size_t max_headers_kept = 3;  // nodes of several versions may share the folder

std::string place_of(const BuildStore& store) { return store.folder(std::string(sdk_header_folder)); }

/// "1234 1700000000.000000001", or nothing when it is no regular file.
std::optional<std::string> size_and_time(const std::string& path) {
  struct stat facts{};
  if (::stat(path.c_str(), &facts) != 0 || !S_ISREG(facts.st_mode)) return std::nullopt;
  return std::to_string(facts.st_size) + ' ' + std::to_string(facts.st_mtim.tv_sec) + '.' +
         std::to_string(facts.st_mtim.tv_nsec);
}

/// Reads in pieces: threads of the pool keep the memory that they have used.
std::string digest_of_header(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  std::array<char, 65536> piece;
  Sha256 sum;
  std::size_t size = 0;
  do {
    file.read(piece.data(), piece.size());
    size += static_cast<std::size_t>(file.gcount());
    sum.add({piece.data(), static_cast<std::size_t>(file.gcount())});
  } while (file);
  const Digest digest = sum.finish();
  return size == 0 ? std::string() : hex(as_text(digest));
}

std::string_view cut_line(std::string_view& text) {
  const std::string_view line = text.substr(0, text.find('\n'));
  text.remove_prefix(std::min(text.size(), line.size() + 1));
  return line;
}

/// "/usr/include/sys/types.h" can be included as "types.h", "sys/types.h", "include/sys/types.h", ...
void add_names(std::set<std::string, std::less<>>& names, std::string_view path) {
  for (std::size_t slash = path.rfind('/'); slash != path.npos && slash > 0;
       slash = path.rfind('/', slash - 1))
    names.emplace(path.substr(slash + 1));
}

void remove_old_headers(const std::string& folder) {
  std::vector<std::pair<fs::file_time_type, fs::path>> found;
  std::error_code error;
  for (fs::directory_iterator it(folder, error), end; !error && it != end; it.increment(error))
    if (it->path().extension() == ".pch") found.emplace_back(it->last_write_time(error), it->path());
  std::ranges::sort(found, std::greater());
  for (std::size_t i = max_headers_kept; i < found.size(); ++i) fs::remove(found[i].second, error);
}

}  // namespace

bool SdkHeader::is_hidden_by(const Snapshot& files) const {
  return std::ranges::any_of(files.files(),
                             [&](const Snapshot::File& file) { return names.contains(file.path); });
}

bool begins_with_sdk_header(std::string_view source) {
  const auto skip = [&](std::string_view characters) {
    source.remove_prefix(std::min(source.size(), source.find_first_not_of(characters)));
  };
  const auto take = [&](std::string_view word) {
    if (!source.starts_with(word)) return false;
    source.remove_prefix(word.size());
    return true;
  };
  for (;;) {
    skip(" \t\r\n");
    if (source.starts_with("//")) {
      const std::string_view line = cut_line(source);
      if (line.ends_with('\\') || line.ends_with("\\\r")) return false;  // the comment goes on
    } else if (source.starts_with("/*")) {
      const std::size_t end = source.find("*/", 2);
      if (end == source.npos) return false;
      source.remove_prefix(end + 2);
    } else {
      break;
    }
  }
  if (!take("#")) return false;
  skip(" \t");
  if (!take("include")) return false;
  skip(" \t");
  return take("<p2p/service.hpp>") || take("\"p2p/service.hpp\"");
}

SdkHeaderUse sdk_header_for(const BuildStore& store, const CompileSetup& setup, const BuildInputs& base,
                            const std::vector<std::string>& sources, const Snapshot& snapshot) {
  SdkHeaderUse use;
  if (!setup.build.flags.empty() || !setup.build.include.empty()) return use;
  if (base.compiler.find("clang") == base.compiler.npos) return use;
  for (const std::string& source : sources) {
    const Snapshot::File* file = snapshot.find(source);
    use.sources.push_back(file != nullptr && begins_with_sdk_header(file->bytes));
  }
  if (std::ranges::find(use.sources, true) == use.sources.end()) return use;
  CompileSetup common = setup;
  common.build = {};
  Sha256 sum;
  sum.add(base.compiler).add({"\0", 1}).add(base.sdk).add({"\0", 1}).add(setup.sdk_include);
  for (const std::string& flag : compile_flags(common)) sum.add({"\0", 1}).add(flag);
  const Digest digest = sum.finish();
  use.key = hex(as_text(digest)).substr(0, 32);
  use.found = find_sdk_header(store, use.key);
  return use;
}

std::shared_ptr<const SdkHeader> find_sdk_header(const BuildStore& store, const std::string& key) {
  const std::string place = place_of(store) + '/', text = read_text(place + key + ".d");
  std::string_view rest = text;
  const std::string digest(cut_line(rest));
  if (digest.size() != 64 || rest.empty()) return nullptr;
  auto header = std::make_shared<SdkHeader>();
  header->key = key;
  header->file = place + digest.substr(0, 32) + ".pch";
  while (!rest.empty()) {  // SIZE TIME PATH
    const std::string_view line = cut_line(rest);
    const std::size_t end = line.find(' ', line.find(' ') + 1);
    if (end == line.npos) return nullptr;
    const std::string path(line.substr(end + 1));
    if (size_and_time(path) != line.substr(0, end)) return nullptr;
    if (path.find(sdk_header_mark) == path.npos) add_names(header->names, path);
  }
  if (digest_of_header(header->file) != digest) return nullptr;
  std::error_code ignored;
  fs::last_write_time(header->file, fs::file_time_type::clock::now(), ignored);  // it is in use
  return header;
}

HostingResult<std::string> write_sdk_header_source(const BuildStore& store, const std::string& key) {
  // The compiler refuses the result when this file's time has changed, so each node gives it the same.
  static constexpr timespec always{1'000'000'000, 0};
  std::string path = place_of(store) + '/' + key + ".hpp";
  if (read_text(path) == source_text && size_and_time(path)->ends_with(" 1000000000.0")) return path;
  if (!write_atomically(path, source_text, {.is_durable = false, .modified = always}))
    return failed_step("compile", path + " cannot be written");
  return path;
}

std::shared_ptr<const SdkHeader> keep_sdk_header(const BuildStore& store, const std::string& key,
                                                 const std::string& work) {
  const std::string made = work + '/' + std::string(sdk_header_name), digest = digest_of_header(made);
  if (digest.empty()) return nullptr;
  std::string list = digest + '\n';
  for (const std::string& path : parse_dependencies(read_text(work + '/' + dependency_name(0)))) {
    const auto facts = size_and_time(path);
    if (!facts || !path.starts_with('/')) return nullptr;
    list += *facts + ' ' + path + '\n';
  }
  const std::string place = place_of(store) + '/';
  std::error_code error;
  fs::rename(made, place + digest.substr(0, 32) + ".pch", error);
  if (error || !write_atomically(place + key + ".d", list, {.is_durable = false})) return nullptr;
  remove_old_headers(place);
  return find_sdk_header(store, key);
}

}  // namespace p2p
