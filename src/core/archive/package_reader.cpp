#include "archive/package_reader.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/text/text_encoding.hpp"

namespace p2p {
namespace {

constexpr std::size_t package_read_step = std::size_t{64} * 1024;

/// "a/b", without ".", ".." and empty parts.
bool stays_inside(std::string_view name) {
  constexpr std::size_t longest_part = 255;  // NAME_MAX
  for (;;) {
    const std::string_view part = name.substr(0, name.find('/'));
    if (part.empty() || part == "." || part == ".." || part.size() > longest_part) return false;
    if (part.size() == name.size()) return true;
    name.remove_prefix(part.size() + 1);
  }
}

/// Empty for the service's folder itself: `tar -cf x.tar .` lists it as "./", and names files "./main.py".
Result<std::string> name_in_package(archive_entry* entry) {
  const char* const named = libarchive.entry_pathname(entry);
  std::string_view name = named == nullptr ? "" : named;
  if (name == "." || name == "./") return std::string();
  if (name.starts_with("./")) name.remove_prefix(2);
  if (name.ends_with('/')) name.remove_suffix(1);
  if (const std::string problem = path_problem(name); !problem.empty()) return bad_package(name, problem);
  if (!stays_inside(name))
    return bad_package(name,
                       "is not a valid path inside the service's folder: it must be relative, and no part of "
                       "it may be empty, '.', '..' or longer than 255 bytes");
  if (name.substr(0, name.find('/')) == deployed_mark) return bad_package(name, "must not be in a package");
  return std::string(name);
}

Result<void> take_zeros(la_int64_t count, const PackageReader::Take& take) {
  while (count > 0) {
    const std::string zeros(std::min(static_cast<std::size_t>(count), package_read_step), '\0');
    if (auto taken = take(zeros); !taken) return taken;
    count -= std::ssize(zeros);
  }
  return {};
}

}  // namespace

std::unexpected<Error> bad_package(std::string_view name, std::string_view why) {
  constexpr std::size_t longest_shown = 100;
  std::string_view shown = name.substr(0, longest_shown);
  shown = shown.substr(0, valid_utf8_bytes(shown));
  return fail(Errc::invalid_params,
              fmt::format("package: {}{} {}", shown, shown.size() < name.size() ? "..." : "", why));
}

PackageReader::PackageReader(ArchiveFile file, std::uint64_t start)
    : file_(std::move(file)),
      start_(start),
      offset_(start),
      archive_(libarchive.read_new(), libarchive.read_free) {
  libarchive.read_support_format_tar(archive_.get());  // and no compression, which has no bounds
  libarchive.read_open(archive_.get(), this, nullptr, &read_input, nullptr);
}

Result<bool> PackageReader::next() {
  const int read = libarchive.read_next_header(archive_.get(), &entry_);
  if (read == ARCHIVE_EOF) return false;
  if (read != ARCHIVE_OK) return unreadable();
  Result<std::string> name = name_in_package(entry_);
  if (!name) return fail(name.error());
  name_ = *std::move(name);
  return true;
}

Result<void> PackageReader::advance_to(const PackageEntry& file) {
  for (;;) {
    const Result<bool> has_entry = next();
    if (!has_entry) return fail(has_entry.error());
    if (*has_entry && name_ != file.path) continue;
    if (*has_entry && std::cmp_equal(libarchive.entry_size(entry_), file.size)) return {};
    return bad_package(file.path, "has changed since the archive was listed");
  }
}

std::uint64_t PackageReader::position() const {
  return start_ + static_cast<std::uint64_t>(libarchive.read_header_position(archive_.get()));
}

/// A sparse file has holes before and after its blocks, and its map may exceed the declared size.
Result<void> PackageReader::each_piece(const Take& take) {
  const la_int64_t size = libarchive.entry_size(entry_);
  la_int64_t done = 0;
  while (done < size) {
    const void* bytes = nullptr;
    std::size_t length = 0;
    la_int64_t offset = 0;
    const int read = libarchive.read_data_block(archive_.get(), &bytes, &length, &offset);
    if (read == ARCHIVE_EOF) break;
    if (read != ARCHIVE_OK) return unreadable();
    if (offset < done) return bad_package(name_, "is a sparse file whose blocks are out of order");
    offset = std::min(offset, size);
    length = std::min(length, static_cast<std::size_t>(size - offset));
    if (auto taken = take_zeros(offset - done, take); !taken) return taken;
    if (auto taken = take({static_cast<const char*>(bytes), length}); !taken) return taken;
    done = offset + static_cast<la_int64_t>(length);
  }
  return take_zeros(size - done, take);
}

la_ssize_t PackageReader::read_input(archive*, void* reader, const void** bytes) {
  auto& self = *static_cast<PackageReader*>(reader);
  self.input_ = self.file_.read(self.offset_, package_read_step);
  if (!self.input_) return -1;
  self.offset_ += self.input_->size();
  *bytes = self.input_->data();
  return std::ssize(*self.input_);
}

std::unexpected<Error> PackageReader::unreadable() const {
  if (!input_) return fail(input_.error());
  const char* text = libarchive.error_string(archive_.get());
  return bad_package("the archive",
                     text == nullptr ? "cannot be read" : std::string("cannot be read: ") + text);
}

}  // namespace p2p
