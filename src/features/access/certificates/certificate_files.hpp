// CertificateFiles: follows the files of tls.cert and tls.key. They are read at the start, on SIGHUP and once a
// minute, since programs that renew certificates replace files or change symbolic links. If they cannot be used,
// the log and `status` say why, and the previous certificate stays.
//
// Threads: the main loop; the files are read on the pool, except at the start.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/log/log.hpp"
#include "base/threads/executor.hpp"
#include "config/config.hpp"
#include "model/problems/problem.hpp"
#include "pki/public_certificate.hpp"

namespace p2p {

/// From when on the end of a certificate is worth a warning: 14 days before it, or a third of its lifetime if that
/// is less.
[[nodiscard]] WallTime renewal_deadline(WallTime valid_from, WallTime valid_until);

class CertificateFiles {
 public:
  /// Uses a certificate from now on; null: that of the cluster.
  using Use = std::function<Result<void>(const PublicCertificate*)>;

  CertificateFiles(Executor& loop, Log& log, Use use) : loop_(loop), log_(log), use_(std::move(use)) {}
  CertificateFiles(const CertificateFiles&) = delete;
  CertificateFiles& operator=(const CertificateFiles&) = delete;

  /// Reads the files now, before the loop runs, and then once a minute.
  void start(const Config& config);
  /// After SIGHUP.
  void reload(const Config& config);

  /// Whether the certificate in use should be renewed by now.
  [[nodiscard]] bool ends_soon() const {
    return !used_.empty() && loop_.clock().wall() >= renewal_deadline(valid_from_, valid_until_);
  }
  /// Why the files are not used as they are now; empty when they are.
  [[nodiscard]] const std::string& problem() const noexcept { return problem_; }
  /// At most one, which lasts until the files are usable and need no renewal.
  [[nodiscard]] std::vector<FeatureProblem> problems() const;
  /// Of the certificate in use; empty without one.
  [[nodiscard]] const std::vector<std::string>& dns_names() const noexcept { return dns_names_; }

 private:
  struct Found {
    std::string digest;                     ///< of the paths and both files
    Result<PublicCertificate> certificate;  ///< not read when they are those in use
    std::string warning{};                  ///< about the file of the key
  };
  /// While a program replaces both files, the key does not fit for a moment: `patient` reports only what is the
  /// same a minute later.
  enum class Reporting { at_once, patient };

  [[nodiscard]] static Found read(const std::string& certificate, const std::string& key,
                                  std::string_view used, WallTime now);
  void read_later(Reporting reporting);
  void check_every_minute();
  void on_read(Found found, Reporting reporting);
  void report(const Found& found, Reporting reporting);
  void clear_problem();
  void warn_before_end();
  [[nodiscard]] std::string end_text() const;

  Executor& loop_;
  Log& log_;
  const Use use_;
  std::string certificate_path_, key_path_;  // empty: not configured
  std::string used_, suspected_, reported_;  // digests
  std::string problem_;
  std::vector<std::string> dns_names_;
  WallTime valid_from_, valid_until_, warned_at_;  // of the certificate in use
  std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

/// An error unless tls.cert and tls.key are both set, or neither.
[[nodiscard]] Result<void> check_certificate_paths(const Config& config);

}  // namespace p2p
