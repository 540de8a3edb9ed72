#include "launcher/account_files.hpp"

#include <array>
#include <climits>
#include <cstring>
#include <system_error>
#include <utility>

#include <sys/stat.h>

#include "launcher/data_folder.hpp"
#include "launcher/open_folder.hpp"
#include "root_helper/connection.hpp"
#include "root_helper/passed_file.hpp"

namespace p2p::launcher {
namespace {

using Kind = AccountFile::Kind;

/// On the socket, the path and the text follow it. Both ends come from one package.
struct FileHeader {
  std::int64_t modified, changed_ns;
  std::uint32_t kind, mode, uid, gid, path_bytes, text_bytes;
};

/// Reads errno.
AccountFile unreadable_file(const std::string& path) {
  return {.path = path, .text = std::generic_category().message(errno)};
}

AccountFile described_file(Kind kind, const std::string& path, const struct stat& facts) {
  return {
      kind, path, {}, facts.st_mode, facts.st_mtim.tv_sec, {facts.st_uid, facts.st_gid}, changed_ns(facts)};
}

/// Nothing if the service has deleted it meanwhile. Not for folders.
std::optional<AccountFile> open_entry(int folder, const char* name, const std::string& path,
                                      struct stat facts) {
  AccountFile entry = described_file(Kind::special, path, facts);
  if (S_ISLNK(facts.st_mode)) {
    entry.kind = Kind::link;
    entry.text.resize(PATH_MAX);
    const ssize_t size = ::readlinkat(folder, name, entry.text.data(), entry.text.size());
    if (size < 0) return errno == ENOENT ? std::nullopt : std::optional(unreadable_file(path));
    entry.text.resize(static_cast<std::size_t>(size));
  } else if (S_ISREG(facts.st_mode)) {
    entry.file.reset(::openat(folder, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC));
    if (!entry.file || ::fstat(entry.file.get(), &facts) != 0)
      return errno == ENOENT ? std::nullopt : std::optional(unreadable_file(path));
    if (!S_ISREG(facts.st_mode))
      return AccountFile{.path = path, .text = "it was replaced while it was read"};
    entry.kind = Kind::file;
  }
  return entry;
}

bool take_folder(OpenFolder& folder, const std::string& path, const TakeAccountFile& take);

bool take_entry(int folder, const char* name, const std::string& path, const TakeAccountFile& take) {
  if (path.size() > max_account_path) return take({.path = path, .text = "its path is too long"});
  struct stat facts{};
  if (::fstatat(folder, name, &facts, AT_SYMLINK_NOFOLLOW) != 0)
    return errno == ENOENT || take(unreadable_file(path));
  if (S_ISDIR(facts.st_mode)) {
    OpenFolder inner(folder, name);
    if (!inner) return errno == ENOENT || take(unreadable_file(path));
    return take_folder(inner, path, take);
  }
  const std::optional<AccountFile> entry = open_entry(folder, name, path, facts);
  return !entry || take(*entry);
}

bool take_folder(OpenFolder& folder, const std::string& path, const TakeAccountFile& take) {
  struct stat facts{};
  if (::fstat(folder.get(), &facts) != 0) return take(unreadable_file(path));
  if (!take(described_file(Kind::folder, path, facts))) return false;
  const std::string prefix = path.empty() ? "" : path + '/';
  while (const char* const name = folder.next())
    if ((!path.empty() || is_data(name)) && !take_entry(folder.get(), name, prefix + name, take))
      return false;
  return errno == 0 || errno == ENOENT || take(unreadable_file(path));
}

/// Only root can open the data folder, and only root can have made it a link. `reader`: who reads its entries.
bool take_data_folder(const Request& service, const Outcome<UserIds>& reader, const TakeAccountFile& take) {
  OpenFolder top(AT_FDCWD, (names_of(service).state_folder + "/.").c_str());
  if (!top && errno == ENOENT) return take({.kind = Kind::folder, .mode = S_IRWXU});
  if (!top) return take(unreadable_file({}));
  if (!reader) return take({.text = reader.error()});
  const ActingAs acting(*reader);
  return take_folder(top, {}, take);
}

bool send_entry(int connection, const AccountFile& entry) {
  const FileHeader header{entry.modified,
                          entry.changed_ns,
                          std::to_underlying(entry.kind),
                          entry.mode,
                          entry.owner.uid,
                          entry.owner.gid,
                          static_cast<std::uint32_t>(entry.path.size()),
                          static_cast<std::uint32_t>(entry.text.size())};
  std::string bytes(sizeof header, '\0');
  std::memcpy(bytes.data(), &header, sizeof header);
  return root_helper::send_with_file(connection, bytes + entry.path + entry.text, entry.file.get());
}

std::optional<AccountFile> receive_entry(int connection) {
  AccountFile entry;
  FileHeader header{};
  std::optional<std::string> bytes = root_helper::receive_with_file(connection, sizeof header, entry.file);
  if (!bytes) return std::nullopt;
  std::memcpy(&header, bytes->data(), sizeof header);
  if (header.kind > std::to_underlying(Kind::end) || header.path_bytes > PATH_MAX ||
      header.text_bytes > PATH_MAX)
    return std::nullopt;
  entry.kind = static_cast<Kind>(header.kind);
  bytes = root_helper::receive_with_file(connection, header.path_bytes + header.text_bytes, entry.file);
  if (!bytes || (entry.kind == Kind::file && !entry.file)) return std::nullopt;
  entry.path = bytes->substr(0, header.path_bytes);
  entry.text = bytes->substr(header.path_bytes);
  entry.mode = header.mode;
  entry.modified = header.modified;
  entry.changed_ns = header.changed_ns;
  entry.owner = {header.uid, header.gid};
  return entry;
}

Outcome<void> receive_account_files(const Request& service, const TakeAccountFile& take) {
  const Outcome<UniqueFd> connection = root_helper::connect_to_helper(socket_path);
  if (!connection) return std::unexpected("the launcher cannot be reached: " + connection.error());
  const std::string line =
      std::string(read_prefix) + std::to_string(service.port) + ' ' + service.service + '\n';
  if (root_helper::send_with_file(connection->get(), line, -1))
    while (const std::optional<AccountFile> entry = receive_entry(connection->get()))
      if (entry->kind == Kind::end || !take(*entry)) return {};
  return std::unexpected("the launcher has not sent all of it; see: journalctl -t p2p_launch");
}

}  // namespace

void read_account_files(const Request& service, const TakeAccountFile& take) {
  if (::geteuid() == 0) {
    (void)take_data_folder(service, UserIds{}, take);
  } else if (const Outcome<void> received = receive_account_files(service, take); !received) {
    (void)take({.text = received.error()});
  }
}

void send_account_files(int connection, const Request& service, std::optional<UserIds> account) {
  const Outcome<UserIds> reader = account ? Outcome<UserIds>(*account) : std::unexpected("it has no account");
  const auto send = [connection](const AccountFile& entry) { return send_entry(connection, entry); };
  if (take_data_folder(service, reader, send)) (void)send({.kind = Kind::end});
}

Outcome<Request> parse_folder_name(std::string_view name) {
  const std::size_t at = name.find('@');
  if (at == name.npos) return std::unexpected("not the folder of a service");
  return parse_request("data " + std::string(name.substr(at + 1)) + ' ' + std::string(name.substr(0, at)) +
                       '\n');
}

Outcome<Request> parse_read_request(std::string_view line) {
  return parse_request("data " + std::string(line.substr(read_prefix.size())));
}

}  // namespace p2p::launcher
