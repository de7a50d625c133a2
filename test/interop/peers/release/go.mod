module myriarch.dev/interop/release

go 1.25.0
