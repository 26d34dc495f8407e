// SPDX-License-Identifier: Apache-2.0
//
// A file system for RocksDB over the table of functions that os/ has, so that its files are sealed,
// and fail in tests, like all others. Table files are written once and read at random; everything
// else is a journal: the log, the manifest, the log of messages. Clocks and threads stay RocksDB's.
#include "storage/wos/rocks_shim.h"

#include "storage/wos/receipt.h"

#include <rocksdb/env.h>
#include <rocksdb/file_system.h>
#include <rocksdb/flush_block_policy.h>
#include <rocksdb/listener.h>
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/system_clock.h>
#include <rocksdb/table.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstdarg>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

/* As RocksDB's c.cc has it: its C interface cannot make an environment of one's own. */
struct rocksdb_env_t {
    rocksdb::Env *rep;
    bool is_default;
};

/* Likewise. */
struct rocksdb_options_t {
    rocksdb::Options rep;
};

/* Likewise. */
struct rocksdb_block_based_table_options_t {
    rocksdb::BlockBasedTableOptions rep;
};

namespace {

enum { MESSAGE_BYTES_MAX = 4000, VERIFY_READ_BYTES = 256 << 10, BLOCK_KEYS_MIN = 32 };

using rocksdb::FileOptions;
using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;
using rocksdb::Slice;

IOStatus status_of(int error, const char *verb, const std::string &path)
{
    char reason[128];

    if (error == 0)
        return IOStatus::OK();
    std::string text = std::string("could not ") + verb + " \"" + path + "\"";
    if (error == EBADMSG) /* not as corruption, which RocksDB expects from no file system */
        return IOStatus::IOError(text, ROCKS_DAMAGED);
    if (error == ECANCELED || error == EINPROGRESS)
        return IOStatus::IOError(text, error == ECANCELED ? ROCKS_CANCELED : ROCKS_WOULD_WAIT);
    if (error == EREMOTEIO)
        return IOStatus::IOError(text + " " ROCKS_REMOTE, files_remote_failure());
    const char *why = strerror_r(error, reason, sizeof reason);
    if (error == ENOENT)
        return IOStatus::PathNotFound(text, why);
    if (error == ENOSPC)
        return IOStatus::NoSpace(text, why);
    return IOStatus::IOError(text, why);
}

/* An open file, closed with its owner. */
class Handle {
  public:
    Handle(File *file, const std::string &path) : file_(file), path_(path)
    {
    }
    ~Handle()
    {
        finish();
    }
    Handle(const Handle &) = delete;
    Handle &operator=(const Handle &) = delete;

    void finish()
    {
        if (file_)
            file_->files->ops->close(file_);
        file_ = nullptr;
    }

    IOStatus get(uint64_t offset, size_t bytes, Slice *result, char *scratch) const
    {
        size_t total = 0, done = 1;
        int error = 0;

        while (!error && done && total < bytes) {
            done = 0;
            error = file_->files->ops->read(file_, scratch + total, bytes - total, offset + total,
                                            &done);
            total += done;
        }
        *result = Slice(scratch, error ? 0 : total);
        return status_of(error, "read file", path_);
    }

    IOStatus put(uint64_t offset, const Slice &data)
    {
        size_t total = 0;
        int error = 0;

        while (!error && total < data.size()) {
            size_t done = 0;
            error = file_->files->ops->write(file_, data.data() + total, data.size() - total,
                                             offset + total, &done);
            if (!error && done == 0)
                error = ENOSPC;
            total += done;
        }
        return status_of(error, "write file", path_);
    }

    IOStatus sync(bool data_only)
    {
        return status_of(file_->files->ops->sync(file_, data_only), "fsync file", path_);
    }

    IOStatus size(uint64_t *out) const
    {
        return status_of(file_->files->ops->size(file_, out), "stat file", path_);
    }

    IOStatus cut(uint64_t bytes)
    {
        return status_of(file_->files->ops->truncate(file_, bytes), "truncate file", path_);
    }

    IOStatus write_receipt(Receipt *receipt)
    {
        return status_of(receipt_write(receipt, file_->files, path_.c_str()),
                         "write the receipt of file", path_);
    }

    int lock()
    {
        return file_->files->ops->lock(file_);
    }

  private:
    File *file_;
    std::string path_;
};

class SequentialFile : public rocksdb::FSSequentialFile {
  public:
    SequentialFile(File *file, const std::string &path) : handle_(file, path)
    {
    }

    IOStatus Read(size_t n, const IOOptions &, Slice *result, char *scratch,
                  IODebugContext *) override
    {
        IOStatus status = handle_.get(at_, n, result, scratch);

        at_ += result->size();
        return status;
    }

    IOStatus Skip(uint64_t n) override
    {
        at_ += n;
        return IOStatus::OK();
    }

  private:
    Handle handle_;
    uint64_t at_ = 0;
};

/* A file that is to be ingested, read whole at once: where RocksDB then looks at its first and last
   keys, it does not expect an error. */
class LoadFile : public rocksdb::FSRandomAccessFile {
  public:
    LoadFile(File *file, const std::string &path) : handle_(file, path)
    {
    }

    IOStatus load()
    {
        uint64_t bytes = 0;
        Slice got;
        IOStatus status = handle_.size(&bytes);

        if (status.ok()) {
            text_.resize(bytes);
            status = handle_.get(0, bytes, &got, &text_[0]);
        }
        return status;
    }

    IOStatus Read(uint64_t offset, size_t n, const IOOptions &, Slice *result, char *scratch,
                  IODebugContext *) const override
    {
        size_t from = std::min<uint64_t>(offset, text_.size());

        *result = Slice(scratch, text_.copy(scratch, n, from));
        return IOStatus::OK();
    }

  private:
    Handle handle_;
    std::string text_;
};

class RandomAccessFile : public rocksdb::FSRandomAccessFile {
  public:
    RandomAccessFile(File *file, const std::string &path) : handle_(file, path)
    {
    }

    IOStatus Read(uint64_t offset, size_t n, const IOOptions &, Slice *result, char *scratch,
                  IODebugContext *) const override
    {
        return handle_.get(offset, n, result, scratch);
    }

  private:
    Handle handle_;
};

/* Whether the last change of the manifest happened. RocksDB takes a failed one for undone and
   removes the files that it named; until another manifest counts they must stay. */
enum class Manifest { KNOWN, IN_DOUBT, REPLACED };

class WritableFile : public rocksdb::FSWritableFile {
  public:
    /* `manifest` NULL: the file is none. */
    WritableFile(File *file, const std::string &path, uint64_t bytes,
                 std::atomic<Manifest> *manifest)
        : handle_(file, path), bytes_(bytes), manifest_(manifest),
          has_receipt_(bytes == 0 && receipt_is_needed(path.c_str()))
    {
    }

    using rocksdb::FSWritableFile::Append;
    IOStatus Append(const Slice &data, const IOOptions &, IODebugContext *) override
    {
        IOStatus status = doubt(handle_.put(bytes_, data));

        if (status.ok())
            bytes_ += data.size();
        if (status.ok() && has_receipt_)
            receipt_add(&receipt_, data.data(), data.size());
        /* One sync of a whole table file would keep the disk from the WAL for too long. */
        if (status.ok() && bytes_ % SYNC_BYTES < data.size())
            status = doubt(handle_.sync(true));
        return status;
    }

    IOStatus Truncate(uint64_t size, const IOOptions &, IODebugContext *) override
    {
        IOStatus status = size == bytes_ ? IOStatus::OK() : handle_.cut(size);

        if (status.ok())
            bytes_ = size;
        return status;
    }

    IOStatus Close(const IOOptions &, IODebugContext *) override
    {
        handle_.finish();
        return IOStatus::OK();
    }

    IOStatus Flush(const IOOptions &, IODebugContext *) override
    {
        return IOStatus::OK();
    }
    IOStatus Sync(const IOOptions &, IODebugContext *) override
    {
        return sync(true);
    }
    IOStatus Fsync(const IOOptions &, IODebugContext *) override
    {
        return sync(false);
    }
    uint64_t GetFileSize(const IOOptions &, IODebugContext *) override
    {
        return bytes_;
    }

  private:
    static constexpr uint64_t SYNC_BYTES = 4 << 20;

    IOStatus sync(bool data_only)
    {
        IOStatus status = handle_.sync(data_only);

        return doubt(status.ok() && has_receipt_ ? handle_.write_receipt(&receipt_) : status);
    }

    IOStatus doubt(IOStatus status)
    {
        if (!status.ok() && manifest_)
            manifest_->store(Manifest::IN_DOUBT);
        return status;
    }

    Handle handle_;
    uint64_t bytes_;
    std::atomic<Manifest> *manifest_;
    bool has_receipt_;
    Receipt receipt_{};
};

class Lock : public rocksdb::FileLock {
  public:
    Lock(File *file, const std::string &path) : handle_(file, path)
    {
    }
    int take()
    {
        return handle_.lock();
    }

  private:
    Handle handle_;
};

/* RocksDB's own logger stops the process at the second write after one that has failed. */
class Logger : public rocksdb::Logger {
  public:
    Logger(File *file, const std::string &path) : handle_(file, path)
    {
    }

    using rocksdb::Logger::Logv;
    void Logv(const char *format, va_list args) override
    {
        const std::shared_ptr<rocksdb::SystemClock> &clock = rocksdb::SystemClock::Default();
        std::string line = clock->TimeToString(clock->NowMicros() / 1000000) + " ";
        char text[MESSAGE_BYTES_MAX];

        vsnprintf(text, sizeof text, format, args);
        line += text;
        if (line.back() != '\n')
            line += '\n';
        std::lock_guard<std::mutex> guard(mutex_);
        if (handle_.put(bytes_, line).ok())
            bytes_ += line.size();
    }

  private:
    std::mutex mutex_;
    Handle handle_;
    uint64_t bytes_ = 0;
};

class Directory : public rocksdb::FSDirectory {
  public:
    Directory(Files *files, const std::string &path, std::atomic<Manifest> *manifest)
        : files_(files), path_(path), manifest_(manifest)
    {
    }

    IOStatus Fsync(const IOOptions &, IODebugContext *) override
    {
        Manifest replaced = Manifest::REPLACED;
        bool follows_switch = manifest_->load() == replaced;
        int error = files_->ops->sync_dir(files_, path_.c_str());

        if (error) /* CURRENT may or may not name the new manifest */
            manifest_->store(Manifest::IN_DOUBT);
        else if (follows_switch)
            manifest_->compare_exchange_strong(replaced, Manifest::KNOWN);
        return status_of(error, "fsync directory", path_);
    }

  private:
    Files *files_;
    std::string path_;
    std::atomic<Manifest> *manifest_;
};

/* RocksDB names directories with a slash at the end, too. */
std::string without_slash(const std::string &path)
{
    return path.size() > 1 && path.back() == '/' ? path.substr(0, path.size() - 1) : path;
}

void add_name(void *arg, const char *name)
{
    if (std::strcmp(name, ".") != 0 && std::strcmp(name, "..") != 0)
        static_cast<std::vector<std::string> *>(arg)->push_back(name);
}

bool ends_with(const std::string &path, const std::string &end)
{
    return path.size() >= end.size() &&
           path.compare(path.size() - end.size(), end.size(), end) == 0;
}

bool is_table(const std::string &path)
{
    return ends_with(path, ".sst");
}

/* 0: the file is no manifest. */
uint64_t manifest_number(const std::string &path)
{
    const std::string prefix = "MANIFEST-";
    std::string name = path.substr(path.rfind('/') + 1);

    return name.rfind(prefix, 0) == 0 ? std::strtoull(&name[prefix.size()], nullptr, 10) : 0;
}

class FileSystem : public rocksdb::FileSystem {
  public:
    explicit FileSystem(Files *files) : files_(files)
    {
    }
    const char *Name() const override
    {
        return "dbaspot";
    }

    IOStatus NewSequentialFile(const std::string &path, const FileOptions &,
                               std::unique_ptr<rocksdb::FSSequentialFile> *result,
                               IODebugContext *) override
    {
        return open_as<SequentialFile>(path, result);
    }

    IOStatus NewRandomAccessFile(const std::string &path, const FileOptions &,
                                 std::unique_ptr<rocksdb::FSRandomAccessFile> *result,
                                 IODebugContext *) override
    {
        if (path.find("/load-") == std::string::npos)
            return open_as<RandomAccessFile>(path, result);
        std::unique_ptr<LoadFile> file;
        IOStatus status = open_as<LoadFile>(path, &file);
        if (status.ok())
            status = file->load();
        *result = std::move(file);
        return status;
    }

    IOStatus NewWritableFile(const std::string &path, const FileOptions &,
                             std::unique_ptr<rocksdb::FSWritableFile> *result,
                             IODebugContext *) override
    {
        int error = remove(path);

        if (error && error != ENOENT)
            return status_of(error, "remove file", path);
        return open_to_write(path, FILE_CREATE | (is_table(path) ? 0 : FILE_JOURNAL), result);
    }

    IOStatus ReopenWritableFile(const std::string &path, const FileOptions &,
                                std::unique_ptr<rocksdb::FSWritableFile> *result,
                                IODebugContext *) override
    {
        return open_to_write(path, 0, result);
    }

    IOStatus NewDirectory(const std::string &path, const IOOptions &,
                          std::unique_ptr<rocksdb::FSDirectory> *result, IODebugContext *) override
    {
        result->reset(new Directory(files_, without_slash(path), &manifest_));
        return IOStatus::OK();
    }

    IOStatus FileExists(const std::string &path, const IOOptions &, IODebugContext *) override
    {
        bool exists = false;
        int error = files_->ops->exists(files_, without_slash(path).c_str(), &exists);

        return error || exists ? status_of(error, "stat file", path) : IOStatus::NotFound();
    }

    IOStatus GetChildren(const std::string &path, const IOOptions &,
                         std::vector<std::string> *result, IODebugContext *) override
    {
        result->clear();
        return status_of(files_->ops->list(files_, without_slash(path).c_str(), add_name, result),
                         "open directory", path);
    }

    IOStatus DeleteFile(const std::string &path, const IOOptions &, IODebugContext *) override
    {
        /* What no manifest names is removed when the database is opened. */
        if (manifest_.load() != Manifest::KNOWN)
            return IOStatus::OK();
        /* After some failures RocksDB takes a manifest that it never finished for the current. */
        if (manifest_number(path) == current_manifest_.load())
            return IOStatus::OK();
        return status_of(remove(path), "remove file", path);
    }

    IOStatus CreateDir(const std::string &path, const IOOptions &, IODebugContext *) override
    {
        return status_of(files_->ops->make_dir(files_, without_slash(path).c_str()),
                         "create directory", path);
    }

    IOStatus CreateDirIfMissing(const std::string &path, const IOOptions &,
                                IODebugContext *) override
    {
        int error = files_->ops->make_dir(files_, without_slash(path).c_str());

        return status_of(error == EEXIST ? 0 : error, "create directory", path);
    }

    IOStatus DeleteDir(const std::string &path, const IOOptions &, IODebugContext *) override
    {
        return status_of(files_->ops->remove_dir(files_, without_slash(path).c_str()),
                         "remove directory", path);
    }

    IOStatus GetFileSize(const std::string &path, const IOOptions &, uint64_t *size,
                         IODebugContext *) override
    {
        File *file;
        int error = files_->ops->open(files_, path.c_str(), FILE_READ, &file);

        return error ? status_of(error, "open file", path) : Handle(file, path).size(size);
    }

    IOStatus NewLogger(const std::string &path, const IOOptions &,
                       std::shared_ptr<rocksdb::Logger> *result, IODebugContext *) override
    {
        File *file;
        int error =
            files_->ops->open(files_, path.c_str(), FILE_WRITE | FILE_CREATE | FILE_JOURNAL, &file);

        if (!error)
            result->reset(new Logger(file, path));
        return status_of(error, "open file", path);
    }

    /* Asked for by features that are not used here. */
    IOStatus GetFileModificationTime(const std::string &, const IOOptions &, uint64_t *time,
                                     IODebugContext *) override
    {
        *time = 0;
        return IOStatus::OK();
    }

    IOStatus RenameFile(const std::string &from, const std::string &to, const IOOptions &,
                        IODebugContext *) override
    {
        int error = ends_with(to, "/CURRENT")
                        ? switch_manifest(from, to)
                        : files_->ops->rename(files_, from.c_str(), to.c_str());

        return status_of(error, "rename file", from);
    }

    IOStatus LinkFile(const std::string &from, const std::string &to, const IOOptions &,
                      IODebugContext *) override
    {
        return status_of(files_->ops->link(files_, from.c_str(), to.c_str()), "link file", from);
    }

    IOStatus LockFile(const std::string &path, const IOOptions &, rocksdb::FileLock **lock,
                      IODebugContext *) override
    {
        File *file;
        int error = files_->ops->open(files_, path.c_str(), FILE_WRITE | FILE_CREATE, &file);

        *lock = nullptr;
        if (error)
            return status_of(error, "open file", path);
        std::unique_ptr<Lock> taken(new Lock(file, path));
        error = taken->take();
        if (!error)
            *lock = taken.release();
        return status_of(error, "lock file", path);
    }

    IOStatus UnlockFile(rocksdb::FileLock *lock, const IOOptions &, IODebugContext *) override
    {
        delete lock;
        return IOStatus::OK();
    }

    IOStatus GetTestDirectory(const IOOptions &, std::string *, IODebugContext *) override
    {
        return IOStatus::NotSupported("GetTestDirectory");
    }

    IOStatus GetAbsolutePath(const std::string &path, const IOOptions &, std::string *result,
                             IODebugContext *) override
    {
        *result = path;
        return IOStatus::OK();
    }

    IOStatus IsDirectory(const std::string &path, const IOOptions &, bool *is_dir,
                         IODebugContext *) override
    {
        std::vector<std::string> names;

        *is_dir = files_->ops->list(files_, without_slash(path).c_str(), add_name, &names) == 0;
        return IOStatus::OK();
    }

  private:
    int remove(const std::string &path)
    {
        bool exists = false;
        int error = receipt_is_needed(path.c_str())
                        ? files_->ops->exists(files_, path.c_str(), &exists)
                        : 0;

        if (!error && exists)
            error = receipt_remove(files_, path.c_str());
        return error ? error : files_->ops->unlink(files_, path.c_str());
    }

    /* The new manifest's name must be durable before `current` refers to it. `draft` is named
       after the manifest's number. */
    int switch_manifest(const std::string &draft, const std::string &current)
    {
        Manifest in_doubt = Manifest::IN_DOUBT;
        std::string dir = without_slash(current.substr(0, current.rfind('/')));
        int error = files_->ops->sync_dir(files_, dir.c_str());

        if (!error)
            error = files_->ops->rename(files_, draft.c_str(), current.c_str());
        if (error) {
            manifest_.store(Manifest::IN_DOUBT);
            return error;
        }
        current_manifest_.store(std::strtoull(&draft[draft.rfind('/') + 1], nullptr, 10));
        manifest_.compare_exchange_strong(in_doubt, Manifest::REPLACED);
        return 0;
    }

    template <typename Opened, typename Result>
    IOStatus open_as(const std::string &path, Result *result)
    {
        File *file;
        int error = files_->ops->open(files_, path.c_str(), FILE_READ, &file);

        if (!error)
            result->reset(new Opened(file, path));
        return status_of(error, "open file", path);
    }

    IOStatus open_to_write(const std::string &path, uint32_t flags,
                           std::unique_ptr<rocksdb::FSWritableFile> *result)
    {
        File *file;
        uint64_t bytes = 0;
        int error = files_->ops->open(files_, path.c_str(), FILE_WRITE | flags, &file);

        if (error)
            return status_of(error, "open file", path);
        error = file->files->ops->size(file, &bytes);
        bool is_manifest = manifest_number(path) != 0;
        result->reset(new WritableFile(file, path, bytes, is_manifest ? &manifest_ : nullptr));
        return status_of(error, "stat file", path);
    }

    Files *files_;
    std::atomic<Manifest> manifest_{Manifest::KNOWN};
    std::atomic<uint64_t> current_manifest_{UINT64_MAX}; /* none before the first switch */
};

/* Ends a block by its size, but not before it is many times as large as a key. */
class BlockPolicy : public rocksdb::FlushBlockPolicy {
  public:
    explicit BlockPolicy(rocksdb::FlushBlockPolicy *by_size) : by_size_(by_size)
    {
    }

    bool Update(const Slice &key, const Slice &value) override
    {
        bool ends = by_size_->Update(key, value) && bytes_ >= BLOCK_KEYS_MIN * last_key_bytes_;

        bytes_ = (ends ? 0 : bytes_) + key.size() + value.size();
        last_key_bytes_ = key.size();
        return ends;
    }

  private:
    std::unique_ptr<rocksdb::FlushBlockPolicy> by_size_;
    size_t bytes_ = 0;
    size_t last_key_bytes_ = 0; /* the index gets this key if the block ends */
};

class BlockPolicyFactory : public rocksdb::FlushBlockPolicyFactory {
  public:
    const char *Name() const override
    {
        return "dbaspot.blocks";
    }

    rocksdb::FlushBlockPolicy *NewFlushBlockPolicy(
        const rocksdb::BlockBasedTableOptions &options,
        const rocksdb::BlockBuilder &builder) const override
    {
        return new BlockPolicy(by_size_.NewFlushBlockPolicy(options, builder));
    }

  private:
    rocksdb::FlushBlockBySizePolicyFactory by_size_;
};

class CompactionListener : public rocksdb::EventListener {
  public:
    CompactionListener(void (*call)(void *arg), void *arg) : call_(call), arg_(arg)
    {
    }

    void OnCompactionCompleted(rocksdb::DB *, const rocksdb::CompactionJobInfo &) override
    {
        call_(arg_);
    }

  private:
    void (*call_)(void *arg);
    void *arg_;
};

} // namespace

void rocks_call_after_compactions(rocksdb_options_t *options, void (*call)(void *arg), void *arg)
{
    options->rep.listeners.push_back(std::make_shared<CompactionListener>(call, arg));
}

void rocks_fit_blocks_to_keys(rocksdb_block_based_table_options_t *options)
{
    options->rep.flush_block_policy_factory = std::make_shared<BlockPolicyFactory>();
}

rocksdb_env_t *rocks_env_new(Files *files)
{
    rocksdb_env_t *env = new rocksdb_env_t;

    env->rep = rocksdb::NewCompositeEnv(std::make_shared<FileSystem>(files)).release();
    env->is_default = false;
    return env;
}

bool rocks_verify_table(const rocksdb_options_t *options, const char *path, char *error,
                        size_t error_bytes)
{
    rocksdb::SstFileReader reader(options->rep);
    rocksdb::ReadOptions reading;

    reading.fill_cache = false;
    reading.readahead_size = VERIFY_READ_BYTES;
    rocksdb::Status status = reader.Open(path);
    if (status.ok())
        status = reader.VerifyChecksum(reading);
    snprintf(error, error_bytes, "%s", status.ToString().c_str());
    return status.ok();
}
