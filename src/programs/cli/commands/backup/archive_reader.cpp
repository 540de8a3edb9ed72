#include "cli/commands/backup/archive_reader.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <memory>
#include <ranges>

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>
#include <zlib.h>

#include "archive/libarchive.hpp"
#include "base/files/file_io.hpp"
#include "base/time/units.hpp"

namespace p2p::backup {
namespace {

constexpr std::uint64_t end_marker_bytes = 1024;  // a tar archive ends with so many zeros

std::unexpected<Error> damaged_archive(std::string_view why) {
  return fail(Errc::invalid_params, fmt::format("the archive is damaged or incomplete ({})", shown_name(why)),
              Value{{"hint",
                     "use another backup; it must be a tar archive, plain or compressed with gzip, so "
                     "decrypt an encrypted one first"}});
}

std::unexpected<Error> archive_too_large(std::string_view limit) {
  return fail(
      Errc::invalid_params,
      fmt::format(
          "the archive has more than {}, which is the limit for a backup; check that it is the right file",
          limit));
}

/// The uncompressed bytes. libarchive has a gzip filter, but that ignores the checksum.
class GzipInput {
 public:
  explicit GzipInput(int file) : stream_(::gzdopen(::fcntl(file, F_DUPFD_CLOEXEC, 0), "rb"), &::gzclose) {}

  static la_ssize_t read_for(archive* /*reader*/, void* self, const void** bytes) {
    auto& input = *static_cast<GzipInput*>(self);
    *bytes = input.piece_.data();
    return input.read();
  }

  /// Reads the rest, which has to be the end marker from `last_header` on.
  Result<void> finish(std::uint64_t last_header) {
    while (read() > 0) {
    }
    if (!problem_.empty()) return damaged_archive(problem_);
    if (content_end_ > last_header || total_ < last_header + end_marker_bytes)
      return damaged_archive("the end-of-archive marker is missing");
    return {};
  }

  [[nodiscard]] const std::string& problem() const noexcept { return problem_; }

 private:
  int read() {
    const int count = ::gzread(stream_.get(), piece_.data(), static_cast<unsigned>(piece_.size()));
    int code = Z_OK;
    ::gzerror(stream_.get(), &code);
    if (count < 0 || code != Z_OK)
      problem_ = code == Z_BUF_ERROR    ? "the file is truncated"
                 : code == Z_DATA_ERROR ? "its compressed data or checksum is wrong"
                                        : "it cannot be read";
    if (total_ > max_unpacked_bytes) problem_ = "it has more than " + size_text(max_unpacked_bytes);
    if (!problem_.empty()) return -1;
    const std::string_view bytes(piece_.data(), static_cast<std::size_t>(count));
    if (const std::size_t last = bytes.find_last_not_of('\0'); last != bytes.npos)
      content_end_ = total_ + last + 1;
    total_ += bytes.size();
    return count;
  }

  std::unique_ptr<gzFile_s, int (*)(gzFile)> stream_;
  std::array<char, std::size_t{64} * 1024> piece_{};
  std::uint64_t total_ = 0, content_end_ = 0;  // bytes read, and up to the last one that is not zero
  std::string problem_;
};

Result<std::string> checked_entry_name(const char* text) {
  const std::string_view given = text == nullptr ? "" : text;
  if (given.empty())
    return bad_entry(given, "is an entry without a name; use an archive made by 'p2p_admin backup'");
  if (given.size() > max_name_bytes)
    return bad_entry(given,
                     fmt::format("has a path longer than {} bytes; use an archive made by 'p2p_admin backup'",
                                 max_name_bytes));
  if (given.starts_with('/'))
    return bad_entry(given, "has an absolute path; use an archive made by 'p2p_admin backup'");
  std::string name;
  for (const auto each : std::views::split(given, '/')) {
    const std::string_view part(each.begin(), each.end());
    if (part == "..")
      return bad_entry(given, "leads out of its folder with '..'; use an archive made by 'p2p_admin backup'");
    if (!part.empty() && part != ".") name.append(name.empty() ? "" : "/").append(part);
  }
  return name;
}

Result<Entry> entry_of(archive_entry* header) {
  Result<std::string> name = checked_entry_name(libarchive.entry_pathname(header));
  if (!name) return fail(std::move(name.error()));
  Entry entry{.name = *std::move(name),
              .type = Entry::Type::special,
              .size = static_cast<std::uint64_t>(libarchive.entry_size(header)),
              .mode = libarchive.entry_perm(header),
              .modified = libarchive.entry_mtime(header)};
  if (const char* const original = libarchive.entry_hardlink(header)) {
    Result<std::string> target = checked_entry_name(original);
    if (!target) return fail(std::move(target.error()));
    entry.type = Entry::Type::hard_link;
    entry.target = *std::move(target);
  } else if (libarchive.entry_filetype(header) == AE_IFLNK) {
    const char* const target = libarchive.entry_symlink(header);
    entry.type = Entry::Type::symbolic_link;
    entry.target = target == nullptr ? "" : target;
    if (entry.target.size() > max_name_bytes)
      return bad_entry(entry.name,
                       "is a link whose target path is too long; use an archive made by 'p2p_admin backup'");
  } else if (libarchive.entry_filetype(header) == AE_IFDIR) {
    entry.type = Entry::Type::folder;
  } else if (libarchive.entry_filetype(header) == AE_IFREG) {
    entry.type = Entry::Type::file;
  }
  return entry;
}

class TarReader {
 public:
  explicit TarReader(int file) : input_(file), archive_(libarchive.read_new(), libarchive.read_free) {}

  Result<void> read(const TakeEntry& take) {
    libarchive.read_support_format_tar(archive_.get());
    if (libarchive.read_open(archive_.get(), &input_, nullptr, &GzipInput::read_for, nullptr) != ARCHIVE_OK)
      return unreadable();
    std::uint64_t bytes = 0;
    for (std::size_t count = 0;; ++count) {
      archive_entry* header = nullptr;
      const int status = libarchive.read_next_header(archive_.get(), &header);
      if (status == ARCHIVE_EOF)
        return input_.finish(static_cast<std::uint64_t>(libarchive.read_header_position(archive_.get())));
      // It warns of names that are not ASCII in the C locale, and returns their bytes.
      if (status != ARCHIVE_OK &&
          (status != ARCHIVE_WARN || libarchive.error_number(archive_.get()) != EILSEQ))
        return unreadable();
      const Result<Entry> entry = entry_of(header);
      if (!entry) return fail(entry.error());
      if (count == max_entries) return archive_too_large(fmt::format("{} entries", max_entries));
      if (entry->size > max_unpacked_bytes - bytes)
        return archive_too_large(size_text(max_unpacked_bytes) + " of unpacked data");
      bytes += entry->size;
      const auto copy = [&](int file, const std::string& path) { return copy_to(file, path, entry->size); };
      if (auto taken = take(*entry, copy); !taken) return taken;
    }
  }

 private:
  /// The holes of a sparse file stay holes.
  Result<void> copy_to(int file, const std::string& path, std::uint64_t size) {
    for (;;) {
      const void* piece = nullptr;
      std::size_t length = 0;
      la_int64_t offset = 0;
      const int status = libarchive.read_data_block(archive_.get(), &piece, &length, &offset);
      if (status == ARCHIVE_EOF) break;
      if (status != ARCHIVE_OK) return unreadable();
      if (offset < 0 || static_cast<std::uint64_t>(offset) + length > size)
        return damaged_archive("a file in it is longer than its tar header says");
      if (::lseek(file, offset, SEEK_SET) < 0) return system_failure(path, "seek");
      if (auto written = write_all(file, {static_cast<const char*>(piece), length}, path); !written)
        return written;
    }
    if (::ftruncate(file, static_cast<off_t>(size)) != 0) return system_failure(path, "truncate");
    return {};
  }

  [[nodiscard]] std::unexpected<Error> unreadable() const {
    if (!input_.problem().empty()) return damaged_archive(input_.problem());
    const char* const text = libarchive.error_string(archive_.get());
    return damaged_archive(text == nullptr ? "it cannot be read" : text);
  }

  GzipInput input_;
  std::unique_ptr<archive, int (*)(archive*)> archive_;
};

}  // namespace

Result<void> read_archive(int file, const TakeEntry& take) {
  if (auto loaded = load_libarchive(); !loaded) return fail(loaded.error());
  return TarReader(file).read(take);
}

std::unexpected<Error> bad_entry(std::string_view name, std::string_view why) {
  return fail(Errc::invalid_params, fmt::format("the archive is refused: '{}' {}", shown_name(name), why));
}

std::string shown_name(std::string_view name) {
  constexpr std::size_t longest = 200;
  std::string shown(name.substr(0, longest));
  std::ranges::replace_if(shown, [](char c) { return c < ' ' || c > '~'; }, '?');
  return name.size() > longest ? shown + "..." : shown;
}

}  // namespace p2p::backup
