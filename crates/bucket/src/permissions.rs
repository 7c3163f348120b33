//! The names of the permissions that each kind of request needs.

pub(crate) struct BucketPermissions {
    pub(crate) write: &'static str,
    pub(crate) multipart: &'static str,
    pub(crate) abort: &'static str,
    pub(crate) read: &'static str,
    pub(crate) list: &'static str,
    pub(crate) delete: &'static str,
}

pub(crate) const GCS: BucketPermissions = BucketPermissions {
    write: "storage.objects.create",
    multipart: "storage.multipartUploads.create",
    abort: "storage.multipartUploads.abort",
    read: "storage.objects.get",
    list: "storage.objects.list",
    delete: "storage.objects.delete",
};

pub(crate) const S3: BucketPermissions = BucketPermissions {
    write: "s3:PutObject",
    multipart: "s3:PutObject (and kms:Decrypt with SSE-KMS)",
    abort: "s3:AbortMultipartUpload",
    read: "s3:GetObject",
    list: "s3:ListBucket",
    delete: "s3:DeleteObject",
};

const AZURE_WRITE: &str = "Microsoft.Storage/storageAccounts/blobServices/containers/blobs/write";
const AZURE_READ: &str = "Microsoft.Storage/storageAccounts/blobServices/containers/blobs/read";

pub(crate) const AZURE: BucketPermissions = BucketPermissions {
    write: AZURE_WRITE,
    multipart: AZURE_WRITE,
    abort: AZURE_WRITE,
    read: AZURE_READ,
    list: AZURE_READ,
    delete: "Microsoft.Storage/storageAccounts/blobServices/containers/blobs/delete",
};

const FOLDER_WRITE: &str = "write access to the folder";
const FOLDER_READ: &str = "read access to the folder";

pub(crate) const FOLDER: BucketPermissions = BucketPermissions {
    write: FOLDER_WRITE,
    multipart: FOLDER_WRITE,
    abort: FOLDER_WRITE,
    read: FOLDER_READ,
    list: FOLDER_READ,
    delete: FOLDER_WRITE,
};
