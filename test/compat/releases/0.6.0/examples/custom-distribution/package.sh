# Builds and packs one release. Set DISTRIBUTION and VERSION, and source this file: it sets ARCHIVE.
sed -i "s/^  version: .*/  version: $VERSION/" manifest.yaml
GOOS=linux GOARCH=amd64 ocb --config manifest.yaml
mkdir -p "release/v$VERSION"
ARCHIVE="release/v$VERSION/${DISTRIBUTION}_${VERSION}_linux_amd64.tar.gz"
tar -czf "$ARCHIVE" -C build "$DISTRIBUTION"
sha256sum "$ARCHIVE" > "$ARCHIVE.sha256"
